/**
 * The policy `reject`: checks every receiver's queue before a message is delivered, so that either
 * all receivers get the message or none does. Readers that refuse when they are full are checked
 * here, too, under every policy.
 */
import type { Clock } from '@godwit/runtime';

/** How often a waiting publisher checks for room. */
const retryMs = 100;

interface Receiver {
  readonly qos: number;
  readonly noLocal: boolean;
  readonly parts: readonly Receiver[] | null;
  readonly session: {
    readonly clientId: string;
    readonly isConnected: boolean;
    readonly queue: { hasRoomFor(size: number): boolean };
    readonly durable: { readonly reader: { refuses(size: number): boolean } | null } | null;
    reportFullQueue(): void;
  };
}

interface Receivers {
  readonly subscriptions: readonly Receiver[];
  readonly groups: readonly { readonly members: readonly Receiver[] }[];
}

interface Candidate {
  readonly qos: number;
  readonly size: number;
  readonly publisher: string;
}

export class QueueGate {
  /** Some reader has messages refused when it is full. */
  hasRefusingReader = false;
  readonly #clock: Clock;
  readonly #isOn: boolean;
  /** Sessions that had room for the message that is being delivered. */
  readonly #admitted = new Set<object>();
  #pause: Promise<void> | null = null;

  /** @param isOn whether the policy is `reject` */
  constructor(clock: Clock, isOn: boolean) {
    this.#clock = clock;
    this.#isOn = isOn;
  }

  /** Whether the message must be refused because a receiver's queue is full. */
  rejects(message: Candidate, route: Receivers): boolean {
    if (this.hasRefusingReader && exceedsReader(message, route)) return true;
    if (!this.#isOn || message.qos === 0) return false;
    const full = this.#firstFull(message, route);
    if (full === undefined) return false;
    this.reset();
    full.session.reportFullQueue();
    return true;
  }

  /**
   * Whether the session was promised the current message. It then takes every copy that its
   * subscriptions ask for, even if the first copy fills its queue.
   */
  hasAdmitted(session: object): boolean {
    return this.#admitted.has(session);
  }

  /** Ends the promises for the current message. */
  reset(): void {
    if (this.#isOn) this.#admitted.clear();
  }

  /** Resolves when a waiting publisher should try again. All publishers share one timer. */
  pause(): Promise<void> {
    this.#pause ??= new Promise(resolve => {
      this.#clock.after(retryMs, () => {
        this.#pause = null;
        resolve();
      });
    });
    return this.#pause;
  }

  #firstFull({ size, publisher }: Candidate, route: Receivers): Receiver | undefined {
    for (const receiver of route.subscriptions) {
      if (isQueued(receiver, publisher) && !this.#admit(receiver, size)) return receiver;
    }
    for (const { members } of route.groups) {
      const hasRoom = members.some(member =>
        member.qos === 0 ? member.session.isConnected : this.#admit(member, size),
      );
      const full = hasRoom ? undefined : members.find(({ qos }) => qos > 0);
      if (full !== undefined) return full;
    }
    return undefined;
  }

  #admit({ session }: Receiver, size: number): boolean {
    if (!session.queue.hasRoomFor(size)) return false;
    this.#admitted.add(session);
    return true;
  }
}

function exceedsReader({ qos, size }: Candidate, { subscriptions }: Receivers): boolean {
  return qos > 0 && subscriptions.some(({ session }) => session.durable?.reader?.refuses(size));
}

/** Whether a QoS 1 or 2 message of this publisher goes through the receiver's queue. */
function isQueued({ qos, noLocal, parts, session }: Receiver, publisher: string): boolean {
  if (session.durable?.reader) return false;
  if (!noLocal || session.clientId !== publisher) return qos > 0;
  return parts?.some(part => isQueued(part, publisher)) ?? false;
}
