/**
 * The policy `reject`: checks every receiver's queue before a message is delivered, so that either
 * all receivers get the message or none does. Readers that refuse when they are full are checked
 * here, too, under every policy.
 */
import type { Clock } from '@godwit/runtime';
import type { Message } from '../message/message.ts';
import type { Receiver } from './receiver.ts';
import type { Route } from './route.ts';
import type { Subscription } from './subscription.ts';

/** How often a waiting publisher checks for room. */
const retryMs = 100;

export class QueueGate {
  /** True if any reader refuses new messages while its queue is full. */
  hasRefusingReader = false;
  /** Another home has acknowledged the current message, so every queue has to take it. */
  isForced = false;
  readonly isOn: boolean;
  readonly #clock: Clock;
  /** Sessions that had room for the message that is being delivered. */
  readonly #admitted = new Set<Receiver>();
  #pause: Promise<void> | null = null;

  /** @param isOn whether the policy is `reject` */
  constructor(clock: Clock, isOn: boolean) {
    this.#clock = clock;
    this.isOn = isOn;
  }

  /** Whether the message must be refused because a receiver's queue is full. */
  rejects(message: Message, route: Route): boolean {
    if (this.hasRefusingReader && exceedsReader(message, route)) return true;
    if (!this.isOn || message.qos === 0) return false;
    const full = this.#firstFull(message, route);
    if (full === undefined) return false;
    this.reset();
    full.receiver.reportFullQueue?.();
    return true;
  }

  /**
   * Whether the session was promised the current message. It then takes every copy that its
   * subscriptions ask for, even if the first copy fills its queue.
   */
  hasAdmitted(receiver: Receiver): boolean {
    return (this.isForced && this.isOn) || this.#admitted.has(receiver);
  }

  /** Whether a receiver is so full that publishers of QoS 1 and 2 must be refused. */
  isRefusing(receiver: Receiver, size: number): boolean {
    if (this.hasRefusingReader && receiver.refuses?.(size)) return true;
    return this.isOn && receiver.hasRoomFor?.(size) === false;
  }

  /** Ends the promises for the current message. */
  reset(): void {
    if (this.isOn) this.#admitted.clear();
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

  #firstFull({ size, publisher }: Message, route: Route): Subscription | undefined {
    for (const subscription of route.subscriptions) {
      if (isQueued(subscription, publisher) && !this.#admit(subscription, size))
        return subscription;
    }
    for (const { members } of route.groups) {
      const hasRoom = members.some(member =>
        member.qos === 0 ? member.receiver.isConnected : this.#admit(member, size),
      );
      const full = hasRoom ? undefined : members.find(({ qos }) => qos > 0);
      if (full !== undefined) return full;
    }
    return undefined;
  }

  #admit({ receiver }: Subscription, size: number): boolean {
    if (receiver.hasRoomFor?.(size) === false) return false;
    this.#admitted.add(receiver);
    return true;
  }
}

function exceedsReader({ qos, size }: Message, { subscriptions }: Route): boolean {
  return qos > 0 && subscriptions.some(({ receiver }) => receiver.refuses?.(size));
}

/** Whether a QoS 1 or 2 message of this publisher goes through the receiver's queue. */
function isQueued({ qos, noLocal, parts, receiver }: Subscription, publisher: string): boolean {
  if (!noLocal || receiver.clientId !== publisher) return qos > 0;
  return parts?.some(part => isQueued(part, publisher)) ?? false;
}
