/**
 * Holds one subscription's unread messages and waiting readers. The server's window bounds QoS 1
 * and 2 messages, and `trim` bounds those from lost sessions. QoS 0 messages are bounded here: at
 * the bound they are dropped, or reading pauses.
 */

import type { QoS } from '@godwit/protocol/client';
import type {
  Awaitable,
  CallOptions,
  EachOptions,
  SubscribeInit,
  UserProperties,
} from '../call-options.ts';
import type { Session } from '../engine/session.ts';
import type { MqttError } from '../errors.ts';
import { Fifo } from '../fifo.ts';
import * as limits from '../limits.ts';
import type { Message } from '../message/message.ts';
import type { Holder } from '../message/receipt.ts';
import type { Subscription } from '../message/subscription.ts';
import { warnOfUnknownNames, warnOnce } from '../unknown-names.ts';
import type { Consumer, Reader } from './each.ts';
import { each } from './each.ts';
import { readable } from './readable.ts';

/** What an inbox needs from the client's subscriptions. */
export interface InboxOwner {
  /** Ends the subscription at the server. Called once. */
  unsubscribe(options: CallOptions): Promise<void>;
  /** Whether the server would keep an unanswered message, for the next start or another worker. */
  isKeptByServer(): boolean;
  /** Takes an unanswered message that this subscription will never read. */
  onUnread(message: Message): void;
  /** Reading has ended for good. */
  onReleased(): void;
}

/** A queue of messages, read by any number of readers; each message goes to one of them. */
export class Inbox implements Subscription, Holder {
  readonly granted: Map<string, QoS> = new Map();
  readonly refused: Map<string, number> = new Map();
  dropped = 0;
  /** Whether reading has ended for good. New messages then go back to the owner. */
  isReleased = false;
  /** Whether the program has unsubscribed. Running consumers may still be reading. */
  isLeaving = false;
  /** Whether a handler of `each` is on the call stack. */
  isInHandler = false;
  /** Decides when a draining client stops this subscription. */
  role: 'consumer' | 'responder' | 'requester' = 'consumer';
  isUnordered = false;
  /** The user properties of the latest SUBACK. */
  grantedProperties: UserProperties = [];
  readonly session: Session;
  readonly #options: SubscribeInit;
  readonly #owner: InboxOwner;
  readonly #consumers: Set<Consumer> = new Set();
  /** Whether a consumer has ever stopped reading. */
  #wasLeft = false;
  /** Set by `pause`; called whenever a consumer may have finished its message. */
  #onPausedChange: (() => void) | undefined;
  readonly #messages: Fifo<Message> = new Fifo();
  #qos0Messages = 0;
  #readers: Reader[] = [];
  #qos0Bytes = 0;
  #isEnded = false;
  #error: MqttError | undefined;
  #unsubscribed: Promise<void> | undefined;

  constructor(session: Session, options: SubscribeInit, owner: InboxOwner) {
    this.session = session;
    this.#options = options;
    this.#owner = owner;
  }

  get isIdle(): boolean {
    return this.#consumers.size === 0;
  }

  get isKeptByServer(): boolean {
    return this.#owner.isKeptByServer();
  }

  /** Whether only the program acknowledges messages. */
  get isManual(): boolean {
    return this.#options.ack === 'manual';
  }

  async each(
    handle: (message: Message) => Awaitable<void>,
    options: EachOptions<Message> = {},
  ): Promise<void> {
    warnOfUnknownNames('each', options);
    await each(this, handle, options);
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<Message, undefined> {
    let reader: Reader | undefined;
    const read = (): Promise<Message | undefined> =>
      new Promise((resolve, reject) => {
        reader = { resolve, reject };
        this.read(reader);
      });
    const messages = this.#iterate(read);
    const leave = messages.return.bind(messages);
    messages.return = value => {
      // A call of `next` may be pending.
      this.cancel(reader);
      return leave(value);
    };
    return messages;
  }

  toReadable(): ReadableStream<Message> {
    return readable(this[Symbol.asyncIterator]());
  }

  unsubscribe(options: CallOptions = {}): Promise<void> {
    warnOfUnknownNames('call', options);
    this.#unsubscribed ??= this.#owner.unsubscribe(options);
    return this.#unsubscribed;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.race([this.unsubscribe().catch(() => {}), this.session.offline?.promise]);
  }

  attach(consumer: Consumer): void {
    this.#consumers.add(consumer);
  }

  detach(consumer: Consumer): void {
    this.#consumers.delete(consumer);
    this.#wasLeft = true;
    this.#onPausedChange?.();
    if (!this.isIdle) return;
    if (this.isLeaving) this.release();
    this.session.onIdle?.();
  }

  /** Whether a handler is running or, with `countsLoops`, a loop has an unanswered message. */
  isBusy(countsLoops: boolean): boolean {
    return [...this.#consumers].some(consumer => consumer.isBusy(countsLoops));
  }

  /** Runs a handler of `each`. */
  call(handle: (message: Message) => Awaitable<void>, message: Message): Awaitable<void> {
    this.isInHandler = true;
    try {
      return handle(message);
    } finally {
      this.isInHandler = false;
    }
  }

  /** Adds a message, or hands it back to the owner after `release`. */
  push(message: Message): void {
    if (this.isLeaving && message.qos === 0) return;
    if (this.isReleased) this.#handBack([message]);
    else if (this.#readers.length > 0 && !this.#onPausedChange) {
      this.#readers.shift()!.resolve(message);
    } else if (message.qos === 0 && this.#mustDrop(message)) {
      this.dropped += 1;
      this.session.stats.droppedQoS0 += 1;
    } else {
      this.#count(message, 1);
      this.#messages.push(message);
      if (this.#wasLeft && this.isIdle) this.#warnOfFullWindow();
    }
  }

  /** Returns unanswered messages to the front of the queue. */
  putBack(messages: readonly Message[]): void {
    const kept = messages.filter(message => !message.answered);
    if (this.isReleased) this.#handBack(kept);
    else {
      this.#messages.unshift(kept);
      for (const reader of this.#readers.splice(0)) this.read(reader);
    }
  }

  /** Gives `reader` the next message, now or later, or the error that ended the inbox. */
  read(reader: Reader): void {
    this.#onPausedChange?.();
    const message = this.#onPausedChange ? undefined : this.#messages.shift();
    if (message) {
      this.#count(message, -1);
      reader.resolve(message);
    } else if (this.#error) reader.reject(this.#error);
    else if (this.#isEnded) reader.resolve();
    else this.#readers.push(reader);
  }

  /**
   * Hands out no further message, because the client is draining.
   * @param onChange called whenever a consumer may have finished its message
   */
  pause(onChange: () => void = () => {}): void {
    this.#onPausedChange = onChange;
    this.session.setBacklog(this, false);
  }

  /** Ends every pending read of `reader`. */
  cancel(reader: Reader | undefined): void {
    for (const each of this.#readers.splice(0)) {
      if (each === reader) each.resolve();
      else this.#readers.push(each);
    }
  }

  /**
   * Keeps only the newest `messagesMax` QoS 1 and 2 messages. After a lost session, the server can
   * send a full window on top of the unread ones.
   */
  trim(messagesMax: number): void {
    const unread = this.#messages.drain();
    for (const message of unread.filter(message => message.qos > 0).slice(0, -messagesMax)) {
      // The server has already forgotten this message.
      message.ack();
      this.dropped += 1;
      this.session.stats.droppedUnread += 1;
    }
    this.#messages.unshift(unread.filter(message => message.qos === 0 || !message.answered));
  }

  /** Ends the input. Readers get the remaining messages, then the error if there is one. */
  end(error?: MqttError): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#error = error;
    this.#onPausedChange?.();
    for (const reader of this.#readers.splice(0)) this.read(reader);
  }

  /** Ends the subscription. Running consumers first get the QoS 1 and 2 messages that have come. */
  leave(): void {
    this.isLeaving = true;
    this.#messages.unshift(this.#messages.drain().filter(message => message.qos > 0));
    this.session.setBacklog(this, false);
    if (this.isIdle) this.release();
    else this.end();
  }

  /** Ends reading. Unread and future messages go back to the owner. */
  release(): void {
    this.isReleased = true;
    this.session.setBacklog(this, false);
    this.#owner.onReleased();
    const unread = this.#messages.drain();
    this.end();
    this.#onPausedChange?.();
    this.#handBack(unread);
  }

  #handBack(messages: readonly Message[]): void {
    for (const message of messages) if (!message.answered) this.#owner.onUnread(message);
  }

  #warnOfFullWindow(): void {
    if (this.#messages.size - this.#qos0Messages < this.session.receiveWindow / 2) return;
    warnOnce(
      `nobody reads the subscription to ${[...this.granted.keys()].join(', ')} any more, and its messages fill receiveMaximum, which stops all subscriptions; read on, or unsubscribe`,
    );
  }

  async *#iterate(read: () => Promise<Message | undefined>): AsyncGenerator<Message, undefined> {
    let message: Message | undefined;
    const consumer: Consumer = {
      isBusy: countsLoops => countsLoops && message?.answered === false,
    };
    this.attach(consumer);
    try {
      while (true) {
        message = await read();
        if (!message) return;
        yield message;
        if (!this.isManual) message.ack();
        message = undefined;
      }
    } finally {
      if (message && !this.isManual) this.putBack([message]);
      this.detach(consumer);
    }
  }

  #count(message: Message, sign: 1 | -1): void {
    if (message.qos > 0) return;
    this.#qos0Messages += sign;
    this.#qos0Bytes += sign * message.payload.length;
    if (this.#options.whenFull === 'pause' && !this.#onPausedChange) {
      this.session.setBacklog(this, this.#qos0Messages > 0 && this.#isFull(0));
    }
  }

  #mustDrop(message: Message): boolean {
    return this.#options.whenFull === 'pause'
      ? this.#qos0Messages >= limits.backlogMessagesMax || this.#qos0Bytes >= limits.backlogBytesMax
      : this.#isFull(message.payload.length);
  }

  #isFull(moreBytes: number): boolean {
    const { qos0MessagesMax = limits.qos0MessagesMax, qos0BytesMax = limits.qos0BytesMax } =
      this.#options;
    return this.#qos0Messages >= qos0MessagesMax || this.#qos0Bytes + moreBytes > qos0BytesMax;
  }
}
