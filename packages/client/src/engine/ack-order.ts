/**
 * Keeps the acknowledgements of one QoS in order of arrival [MQTT-4.6.0-2] [MQTT-4.6.0-3]. Strict
 * order would let one unread message stall all subscriptions, so acknowledgements pass a message
 * that nobody is reading, and after `ackDelayMsMax` any message of another subscription.
 */
import type { Clock, Timer } from '@godwit/runtime';
import { Fifo } from '../fifo.ts';
import { ackDelayMsMax } from '../limits.ts';
import type { Holder, Receipt } from '../message/receipt.ts';

export class AckOrder {
  readonly #clock: Clock;
  readonly #send: (receipt: Receipt) => void;
  readonly #queue: Fifo<Receipt> = new Fifo();
  /** How many receipts in the queue are answered. */
  #ready = 0;
  #timer: Timer | undefined;

  /** @param send gets each receipt when it is answered and its turn has come */
  constructor(clock: Clock, send: (receipt: Receipt) => void) {
    this.#clock = clock;
    this.#send = send;
  }

  add(receipt: Receipt): void {
    receipt.isQueued = true;
    this.#queue.push(receipt);
    if (receipt.isAnswered) this.onAnswered(receipt);
  }

  onAnswered(receipt: Receipt): void {
    if (receipt.isQueued) {
      this.#ready += 1;
      this.advance();
    }
    // Later acknowledgements have passed this one. Without a slot, it awaits the retransmission.
    else if (receipt.hasSlot) this.#send(receipt);
  }

  /**
   * Sends the acknowledgements whose turn has come.
   * @param forced how many receipts at the front may be passed in any case
   */
  advance(forced: number = 0): void {
    for (let left = forced; this.#ready > 0; left -= 1) {
      const first = this.#queue.peek()!;
      const holder = holderOf(first);
      if (!first.isAnswered && left <= 0 && !holder?.isIdle && !holder?.isUnordered) {
        if (holder) this.#timer ??= this.#clock.after(ackDelayMsMax, () => this.#onLate());
        return;
      }
      this.#queue.shift();
      first.isQueued = false;
      if (!first.isAnswered) continue;
      this.#ready -= 1;
      this.#send(first);
    }
    this.#stopTimer();
  }

  /** Forgets the order, because the connection is lost. */
  clear(): void {
    for (const receipt of this.#queue.drain()) receipt.isQueued = false;
    this.#ready = 0;
    this.#stopTimer();
  }

  /** Sends the acknowledgements that wait for a message of another subscription. */
  #onLate(): void {
    this.#timer = undefined;
    const all = this.#queue.drain();
    this.#queue.unshift(all);
    const blocker = holderOf(all[0]);
    this.advance(all.findLastIndex(one => one.isAnswered && holderOf(one) !== blocker));
  }

  #stopTimer(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}

function holderOf(receipt: Receipt): Holder | undefined {
  return (receipt.inner ?? receipt).holder;
}
