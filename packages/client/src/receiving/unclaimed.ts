/**
 * Holds received messages that no subscription takes. They stay unanswered, so the server keeps
 * them for the next start, and a later `subscribe` may claim them. They are dropped, with a warning,
 * when they keep the messages of other subscriptions out for too long.
 */
import { implementationSpecificError, type PublishPacket } from '@godwit/protocol/client';
import type { Timer } from '@godwit/runtime';
import type { Session } from '../engine/session.ts';
import * as limits from '../limits.ts';
import { type Message, receiptOf } from '../message/message.ts';
import type { Holder } from '../message/receipt.ts';
import { warn } from '../unknown-names.ts';

/** A message that no subscription has had, or one that an ended subscription left unread. */
export type Waiting =
  | { readonly message: Message; readonly packet: PublishPacket }
  | { readonly message: Message; readonly filters: readonly string[] };

export class Unclaimed implements Holder {
  readonly isIdle = true;
  readonly #session: Session;
  readonly #isAnotherWaiting: () => boolean;
  #waiting: Waiting[] = [];
  /** When each message with an expiry interval expires, on the monotonic clock. */
  readonly #expiries: WeakMap<Message, number> = new WeakMap();
  #qos0Messages = 0;
  #qos0Bytes = 0;
  /** Set by the first QoS 1 or 2 message, and kept once the warning is given. */
  #warningTimer: Timer | undefined;
  /** Runs while the messages take more than their share of the receive window. */
  #overflowTimer: Timer | undefined;
  /** Whether the overflow has lasted `unclaimedOverflowMs`, so that the oldest messages go. */
  #isDropping = false;

  /** @param isAnotherWaiting whether some subscription needs the receive window */
  constructor(session: Session, isAnotherWaiting: () => boolean) {
    this.#session = session;
    this.#isAnotherWaiting = isAnotherWaiting;
  }

  add(waiting: Waiting): void {
    const { message } = waiting;
    if (message.expiryMs !== undefined) {
      this.#expiries.set(message, this.#session.clock.monotonicMs() + message.expiryMs);
    }
    this.#keep(waiting);
    this.#watch();
  }

  /** Offers each message to `take`, oldest first, and keeps those for which it returns false. */
  offer(take: (waiting: Waiting) => boolean): void {
    this.#qos0Messages = 0;
    this.#qos0Bytes = 0;
    for (const waiting of this.#waiting.splice(0)) {
      const receipt = receiptOf(waiting.message);
      if (receipt) receipt.holder = undefined;
      if (!take(waiting)) this.#keep(waiting);
    }
    this.#watch();
  }

  /** Refuses and counts the QoS 1 and 2 messages for which `isUnwanted` holds. */
  drop(isUnwanted: (waiting: Waiting) => boolean): void {
    this.offer(waiting => {
      if (waiting.message.qos === 0 || !isUnwanted(waiting)) return false;
      this.#refuse(waiting);
      return true;
    });
  }

  /** Drops the oldest QoS 1 and 2 messages beyond `messagesMax`, and counts them. */
  trim(messagesMax: number): void {
    for (let count = this.#unanswered; count > messagesMax; count -= 1) {
      const at = this.#waiting.findIndex(({ message }) => message.qos > 0);
      this.#refuse(this.#waiting.splice(at, 1)[0]);
    }
  }

  /** Leaves all messages to the server, because the client has ended. */
  close(): void {
    this.offer(({ message }) => {
      message.abandon();
      return true;
    });
    this.#warningTimer?.cancel();
  }

  get #unanswered(): number {
    return this.#waiting.length - this.#qos0Messages;
  }

  #refuse({ message }: Waiting): void {
    message.nack(implementationSpecificError);
    this.#session.stats.droppedUnread += 1;
  }

  #keep(waiting: Waiting): void {
    const { message } = waiting;
    const receipt = receiptOf(message);
    if (receipt) receipt.holder = this;
    else if (
      this.#qos0Messages >= limits.qos0MessagesMax ||
      this.#qos0Bytes >= limits.qos0BytesMax
    ) {
      this.#session.stats.droppedQoS0 += 1;
      return;
    } else {
      this.#qos0Messages += 1;
      this.#qos0Bytes += message.payload.length;
    }
    this.#waiting.push(waiting);
  }

  /** Starts or stops the timers, and drops the overflow once it is overdue. */
  #watch(): void {
    const { clock, receiveWindow } = this.#session;
    const count = this.#unanswered;
    const share = Math.floor(receiveWindow / 2);
    if (count > 0) this.#warningTimer ??= this.#warnLater();
    if (count < share || count === 0 || !this.#isAnotherWaiting()) {
      this.#overflowTimer?.cancel();
      this.#overflowTimer = undefined;
      this.#isDropping = false;
    } else if (this.#isDropping) this.trim(share);
    else if (count > share) {
      this.#overflowTimer ??= clock.after(limits.unclaimedOverflowMs, () => {
        this.#warn(`they hold up other subscriptions, so all but ${share} are dropped from now on`);
        this.#isDropping = true;
        this.#watch();
      });
    }
  }

  /** Warns of the messages that are still waiting after `unclaimedWarningMs`. */
  #warnLater(): Timer {
    return this.#session.clock.after(limits.unclaimedWarningMs, () => {
      // An expired message, such as a response to an earlier process, would come at every start.
      const now = this.#session.clock.monotonicMs();
      this.drop(({ message }) => now >= (this.#expiries.get(message) ?? Infinity));
      if (this.#unanswered === 0) this.#warningTimer = undefined;
      else this.#warn('they stay unacknowledged until a subscription takes them');
    });
  }

  #warn(consequence: string): void {
    const { topic } = this.#waiting.find(({ message }) => message.qos > 0)!.message;
    warn(
      `no subscription takes ${this.#unanswered} received message(s), the first on ${JSON.stringify(topic)}; ${consequence}. ` +
        'Subscribe to them, or remove an old filter from the session with client.unsubscribe(filter)',
    );
  }
}
