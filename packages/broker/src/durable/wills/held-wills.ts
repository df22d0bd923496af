/**
 * Wills of clients that lost their connection through no fault of their own: the broker stopped or
 * died, or a cluster moved them. Each will waits for a grace period, so that a client that
 * reconnects in time is not reported as gone. Its record stays that of a connected client, so the
 * next broker holds it again. A newer retained value on its topic discards a held will with RETAIN,
 * because the client may be back under another identifier.
 */

import type { Metrics } from '../../metrics/metrics.ts';
import type { PendingWill, WillContext } from '../../session/will.ts';
import { clientKey, type NamedClient } from '../../shares/qualified-name.ts';
import { Deadline } from '../../time/timer-wheel.ts';

type HoldContext = Pick<WillContext, 'wheel' | 'homes' | 'clock'> & { readonly metrics: Metrics };

class Hold extends Deadline {
  readonly will: PendingWill;
  /** The client was connected to an earlier run of this broker. */
  isRestored = false;
  readonly #onDue: (hold: Hold) => void;

  constructor(will: PendingWill, onDue: (hold: Hold) => void) {
    super();
    this.will = will;
    this.#onDue = onDue;
  }

  onDeadline(): void {
    this.#onDue(this);
  }
}

export class HeldWills {
  readonly #context: HoldContext;
  /** By `clientKey`. */
  readonly #byClient = new Map<string, Hold>();
  /** The wills with RETAIN. Most topics have a single one, which needs no set. */
  readonly #byTopic = new Map<string, Hold | Set<Hold>>();
  /** The `goneAtMs` of the will that is being routed, or was routed last. */
  routedGoneAtMs: number | null = null;
  /** Length of the grace period; 0: no will is held. */
  graceMs = 0;

  constructor(context: HoldContext) {
    this.#context = context;
  }

  get size(): number {
    return this.#byClient.size;
  }

  get all(): PendingWill[] {
    return Array.from(this.#byClient.values(), ({ will }) => will);
  }

  /** The held wills whose clients another home serves, or will serve after a move. */
  foreign(): PendingWill[] {
    return [...this.#byClient.values()]
      .filter(hold => this.#isForeign(hold))
      .map(({ will }) => will);
  }

  /** @returns false when the will is not held, because it would wait at least as long anyway */
  hold(will: PendingWill, sessionExpirySeconds: number): boolean {
    if (Math.min(will.delaySeconds, sessionExpirySeconds) * 1000 >= this.graceMs) return false;
    const hold = new Hold(will, this.#onDue);
    this.cancel(will.client);
    this.#byClient.set(clientKey(will.client), hold);
    if (will.will.retain) this.#addByTopic(hold);
    will.goneAtMs ??= this.#context.clock.monotonicMs();
    this.#context.wheel.set(hold, this.graceMs);
    return true;
  }

  /** Like {@link hold}, for a will that an earlier run has left. */
  restore(will: PendingWill, sessionExpirySeconds: number): boolean {
    const isHeld = this.hold(will, sessionExpirySeconds);
    if (isHeld) this.#byClient.get(clientKey(will.client))!.isRestored = true;
    return isHeld;
  }

  /**
   * Discards the wills on a topic whose clients had gone when another client retained a value there.
   * @param atMs the monotonic time at which the value was accepted
   * @param isAfterLastRun the value is known to be newer than the end of this broker's last run
   */
  onRetained(topic: string, publisher: string, atMs: number, isAfterLastRun: boolean): void {
    const found = this.#byTopic.get(topic);
    if (found === undefined) return;
    for (const { will, isRestored } of found instanceof Hold ? [found] : found) {
      const isNewer = atMs > will.goneAtMs! || (isRestored && isAfterLastRun);
      if (!isNewer || publisher === will.client.clientId) continue;
      this.#context.metrics.willsOutdated += 1;
      this.cancel(will.client);
    }
  }

  /** Discards the held will of a client that has reconnected. */
  onReturn(client: NamedClient): void {
    this.cancel(client);
    if (client.mountPoint === undefined) return;
    // Versions up to 0.7.0 stored no mount point with a will, so only its topic names the tenant.
    const older = this.#byClient.get(client.clientId)?.will;
    if (older?.access === null && older.will.topic.startsWith(client.mountPoint))
      this.cancel(older.client);
  }

  /** Discards the held will of a client. */
  cancel(client: NamedClient): void {
    this.#take(clientKey(client))?.discard();
  }

  /** Ends the grace period of a client's held will, and publishes the will. */
  publish(client: NamedClient): void {
    this.#take(clientKey(client))?.publish();
  }

  #addByTopic(hold: Hold): void {
    const { topic } = hold.will.will;
    const others = this.#byTopic.get(topic);
    const all = others instanceof Hold ? new Set([others]) : others;
    this.#byTopic.set(topic, all?.add(hold) ?? hold);
  }

  #take(key: string): PendingWill | undefined {
    const hold = this.#byClient.get(key);
    if (hold === undefined) return undefined;
    this.#context.wheel.clear(hold);
    this.#byClient.delete(key);
    const { topic, retain } = hold.will.will;
    const all = this.#byTopic.get(topic);
    if (all instanceof Set && all.size > 1) all.delete(hold);
    else if (retain) this.#byTopic.delete(topic);
    return hold.will;
  }

  #isForeign({ will }: Hold): boolean {
    return this.#context.homes?.serves(will.client.clientId) === false;
  }

  readonly #onDue = (hold: Hold): void => {
    // Only the client's home can tell whether the client is back, and only once it has heard its peers.
    if (this.#isForeign(hold) || this.#context.homes?.waitForStart())
      this.#context.wheel.set(hold, 0);
    else this.publish(hold.will.client);
  };
}
