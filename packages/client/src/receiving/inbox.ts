/**
 * Holds one subscription's unread messages and waiting readers. The server's window bounds QoS 1
 * and 2 messages, and `trim` bounds those from lost sessions. QoS 0 messages are bounded here: at
 * the bound they are dropped, or reading pauses.
 */

import { implementationSpecificError, type QoS } from '@godwit/protocol/client';
import type { Awaitable, CallOptions, EachOptions, SubscribeInit } from '../call-options.ts';
import type { Session } from '../engine/session.ts';
import type { MqttError } from '../errors.ts';
import { Fifo } from '../fifo.ts';
import * as limits from '../limits.ts';
import type { Message } from '../message/message.ts';
import type { Subscription } from '../message/subscription.ts';
import { warnOfUnknownNames } from '../unknown-names.ts';
import type { Reader } from './each.ts';
import { each } from './each.ts';
import { readable } from './readable.ts';

/** A queue of messages, read by any number of readers; each message goes to one of them. */
export class Inbox implements Subscription {
  readonly granted: Map<string, QoS> = new Map();
  readonly refused: Map<string, number> = new Map();
  dropped = 0;
  /** Whether reading has ended for good. New messages are then refused. */
  isReleased = false;
  readonly #session: Session;
  readonly #options: SubscribeInit;
  readonly #leave: (options: CallOptions) => Promise<void>;
  readonly #messages: Fifo<Message> = new Fifo();
  #qos0Messages = 0;
  #readers: Reader[] = [];
  #qos0Bytes = 0;
  #isEnded = false;
  #error: MqttError | undefined;
  #unsubscribed: Promise<void> | undefined;

  /** @param leave unsubscribes; called once */
  constructor(
    session: Session,
    options: SubscribeInit,
    leave: (options: CallOptions) => Promise<void>,
  ) {
    this.#session = session;
    this.#options = options;
    this.#leave = leave;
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
    this.#unsubscribed ??= this.#leave(options);
    return this.#unsubscribed;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.race([this.unsubscribe().catch(() => {}), this.#session.offline?.promise]);
  }

  /** Adds a message, or refuses it after `release`. */
  push(message: Message): void {
    if (this.isReleased) refuse([message]);
    else if (this.#readers.length > 0) this.#readers.shift()!.resolve(message);
    else if (message.qos === 0 && this.#mustDrop(message)) {
      this.dropped += 1;
      this.#session.stats.droppedQoS0 += 1;
    } else {
      this.#count(message, 1);
      this.#messages.push(message);
    }
  }

  /** Returns unanswered messages to the front of the queue. */
  putBack(messages: readonly Message[]): void {
    const kept = messages.filter(message => !message.answered);
    if (this.isReleased) refuse(kept);
    else {
      this.#messages.unshift(kept);
      for (const reader of this.#readers.splice(0)) this.read(reader);
    }
  }

  /** Gives `reader` the next message, now or later, or the error that ended the inbox. */
  read(reader: Reader): void {
    const message = this.#messages.shift();
    if (message) {
      this.#count(message, -1);
      reader.resolve(message);
    } else if (this.#error) reader.reject(this.#error);
    else if (this.#isEnded) reader.resolve();
    else this.#readers.push(reader);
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
      this.#session.stats.droppedUnread += 1;
    }
    this.#messages.unshift(unread.filter(message => message.qos === 0 || !message.answered));
  }

  /** Ends the input. Readers get the remaining messages, then the error if there is one. */
  end(error?: MqttError): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#error = error;
    for (const reader of this.#readers.splice(0)) this.read(reader);
  }

  /** Ends reading. Unread and future messages are refused. */
  release(): void {
    this.isReleased = true;
    this.#session.setBacklog(this, false);
    this.end();
    refuse(this.#messages.drain());
  }

  async *#iterate(read: () => Promise<Message | undefined>): AsyncGenerator<Message, undefined> {
    let message: Message | undefined;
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
    }
  }

  #count(message: Message, sign: 1 | -1): void {
    if (message.qos > 0) return;
    this.#qos0Messages += sign;
    this.#qos0Bytes += sign * message.payload.length;
    if (this.#options.whenFull === 'pause') {
      this.#session.setBacklog(this, this.#qos0Messages > 0 && this.#isFull(0));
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

/** Refuses messages with a generic reason; the server needs to know only that they were unused. */
function refuse(messages: readonly Message[]): void {
  for (const message of messages) message.nack(implementationSpecificError);
}
