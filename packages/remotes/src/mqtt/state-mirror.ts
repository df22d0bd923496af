/**
 * Makes this broker's retained values equal to a remote's after each connection, because a session does
 * not queue the changes that were published with QoS 0. One mirror serves one connection.
 *
 * A centre compares checksums, sends only the values that differ, and names the deleted ones. Any other
 * broker sends all its values, and the mirror drops the unchanged ones. MQTT does not say when the last
 * value has been sent, so such a broker's deletions cannot be found. See docs/adr/0038-sites.md.
 */
import { crc32 } from 'node:zlib';
import type { Client } from '@godwit/client';
import { type Clock, sleep } from '@godwit/runtime';
import type { Backlog, FlowContext, SourceRecord } from '../remote.ts';
import { hostStatePrefix, marksOf } from './site-marks.ts';
import { askForDeleted, askForDiffering, askForOthers, askSum, sumOf } from './state-questions.ts';

/** The source's side of a comparison. */
export interface Intake {
  /** Resolves when the messages that have arrived so far are in the flow's queue. */
  stored(onCounted: () => void): Promise<void>;
  /** Adds a record behind the messages that have arrived. */
  push(record: SourceRecord): void;
}

const pollMs = 100;
/** Upper bound on the pause before a busy centre is asked again. */
const busyMsMax = 10_000;
/** Upper bound on the topics that are remembered beside the local values. */
const topicsMax = 100_000;
/** Stands for any checksum. */
const anyValue = -1;

export class StateMirror {
  readonly #state: NonNullable<FlowContext['state']>;
  readonly #clock: Clock;
  readonly #brokerId: string;
  /** For each topic whose value the remote is about to repeat, the checksum of the value here. */
  readonly #repeats: Map<string, number>;
  /**
   * The checksum of each topic's last message, while the session's backlog may still arrive. The remote
   * repeats those values too. Null afterwards.
   */
  #backlog: Map<string, number> | null = null;
  /** The topics that have had a retained message since a comparison began; null outside of one. */
  #changed: Set<string> | null = null;
  /** The centre has returned all values that this broker accepted before this monotonic time. */
  #echoedUntilMs = Number.NEGATIVE_INFINITY;

  /** The centre's backlog is still arriving, so its messages may be older than the values here. */
  #mayBeOld = false;

  /** Call it before subscribing. Null if the flow does not copy retained values. */
  static async open(flow: FlowContext): Promise<StateMirror | null> {
    const { state } = flow;
    const backlogs = await state?.backlogs();
    if (!backlogs) return null;
    const [isBehind, ...uploads] = backlogs.map(one => one.doneUpTo < one.lastNumber);
    const repeats = new Map<string, number>();
    // Messages in the flow's queue are about to change the values here.
    for (const { topic, checksum, isCopy } of isBehind ? [] : await state!.values()) {
      // The flow may yet call the host offline, if this connection takes long.
      if (topic.startsWith(hostStatePrefix)) continue;
      if (isCopy) repeats.set(topic, checksum);
      // A value that was written here may still be on its way, and will then replace the remote's.
      else if (uploads.includes(true)) repeats.set(topic, anyValue);
    }
    return new StateMirror(flow, repeats);
  }

  private constructor({ state, clock, brokerId }: FlowContext, repeats: Map<string, number>) {
    this.#state = state!;
    this.#clock = clock;
    this.#brokerId = brokerId;
    this.#repeats = repeats;
  }

  /** Call it after SUBACK. @param isRepeating the remote sends all its values to this subscription */
  begin(client: Client, isRepeating: boolean): void {
    if (!isRepeating) this.#repeats.clear();
    if (!isRepeating || !client.server!.sessionPresent) return;
    this.#backlog = new Map();
    const end = (): void => {
      this.#backlog = null;
    };
    // The backlog and the repeats precede the answer to a request, as far as the remote's window allows.
    client.unsubscribe('godwit-none').then(end, end);
  }

  /** The record to queue for a message of the remote; null if the message only repeats a value here. */
  take<T extends SourceRecord>(record: T): T | null {
    if (!record.retain) return record;
    const { topic, payload, properties } = record;
    if (this.#changed !== null && this.#changed.size < topicsMax) this.#changed.add(topic);
    if (this.#isRepeat(topic, payload)) return null;
    // An old value with a site's mark is no echo: the centre sends it because the value here differs.
    const sentAtMs = marksOf(properties.userProperties).at(-1)?.timeMs ?? Infinity;
    const ageMs = this.#clock.wallMs() - sentAtMs;
    return this.#clock.monotonicMs() - ageMs < this.#echoedUntilMs
      ? { ...record, isState: true }
      : record;
  }

  /**
   * Call it before the records are queued. A restored centre sends the backlog of its backup again, so
   * each own write that a record is about to replace first goes back to the centre, if it is the newer one.
   */
  async saveOwnWrites(records: readonly SourceRecord[]): Promise<void> {
    if (!this.#mayBeOld) return;
    const replacing = records.filter(({ retain, properties }) => {
      const sender = marksOf(properties.userProperties).at(-1)?.who.split('@')[0];
      return retain && sender !== this.#brokerId;
    });
    if (replacing.length > 0)
      await this.#state.offer([...new Set(replacing.map(({ topic }) => topic))]);
  }

  /** Compares the values with a centre's, once both sides have worked off their backlogs. */
  async compare(client: Client, filter: string, intake: Intake, stop: AbortSignal): Promise<void> {
    this.#mayBeOld = true;
    for (let pauseMs = pollMs; !stop.aborted; pauseMs = Math.min(2 * pauseMs, busyMsMax)) {
      const isDone = await this.#compareOnce(client, filter, intake, stop);
      this.#changed = null;
      if (isDone) break;
      await sleep(this.#clock, pauseMs, stop);
    }
    this.#mayBeOld = false;
  }

  /** The remote repeats each value once, so a further equal message is a new one. */
  #isRepeat(topic: string, payload: Uint8Array): boolean {
    const backlog = this.#backlog;
    const known = backlog?.get(topic) ?? this.#repeats.get(topic);
    if (known === undefined && backlog === null) return false;
    const checksum = crc32(payload, crc32(topic));
    const isRepeat = known === checksum || (known === anyValue && payload.length > 0);
    this.#repeats.delete(topic);
    backlog?.delete(topic);
    if (!isRepeat && payload.length > 0 && backlog !== null && backlog.size < topicsMax)
      backlog.set(topic, checksum);
    return isRepeat;
  }

  /** @returns false if the centre is busy */
  async #compareOnce(
    client: Client,
    filter: string,
    intake: Intake,
    stop: AbortSignal,
  ): Promise<boolean> {
    const startMs = this.#clock.monotonicMs();
    await this.#workOff(stop);
    const sum = await askSum(client, filter);
    if (typeof sum === 'string') return sum === 'unknown';
    const changed = new Set<string>();
    await intake.stored(() => {
      this.#changed = changed;
    });
    this.#mayBeOld = false;
    await this.#workOff(stop);
    const values = await this.#state.values();
    if (stop.aborted || sumOf(values) === sum) return true;
    this.#echoedUntilMs = startMs;
    this.#repeats.clear();
    // A restored centre has lost writes of this site, and its older values must not replace them.
    const differing = await askForDiffering(client, filter, await this.#state.ownWrites());
    if (differing === null) return false;
    for (const { topic, checksum } of differing) this.#repeats.set(topic, checksum);
    if (differing.length > 0) await this.#state.offer(differing.map(({ topic }) => topic));
    await this.#workOff(stop);
    const absent = await askForOthers(client, filter, values);
    this.#repeats.clear();
    if (absent === null) return false;
    // A value that was written here has perhaps never been at the centre, so only a later deletion counts.
    const own = absent.filter(({ isCopy, setAtMs }) => !isCopy && setAtMs > 0);
    const deleted = await askForDeleted(client, filter, own, this.#clock.wallMs());
    if (deleted === null || changed.size === topicsMax) return false;
    for (const { topic } of [...absent.filter(one => one.isCopy), ...deleted]) {
      if (!changed.has(topic))
        intake.push({ topic, payload: new Uint8Array(), retain: true, properties: {} });
    }
    return true;
  }

  /** Waits until this flow, and the flows that write its topics at the remote, have sent what they have now. */
  async #workOff(stop: AbortSignal): Promise<void> {
    const ends = (await this.#state.backlogs())!;
    const isOver = ({ doneUpTo }: Backlog, at: number): boolean =>
      doneUpTo >= (ends[at]?.lastNumber ?? 0);
    for (let now = ends; !now.every(isOver) && !stop.aborted;) {
      await sleep(this.#clock, pollMs, stop);
      if (!stop.aborted) now = (await this.#state.backlogs())!;
    }
  }
}
