/**
 * Holds one subscription's unread messages and waiting readers. The server's window bounds QoS 1
 * and 2 messages, and `trim` bounds those from lost sessions. QoS 0 messages are bounded here: at
 * the bound they are dropped, or reading pauses.
 */

import { implementationSpecificError, type QoS } from '@godwit/protocol/client';
import type { Awaitable, CallOptions, EachOptions, SubscribeInit } from './call-options.ts';
import type { Reader } from './each.ts';
import { each } from './each.ts';
import type { MqttError } from './errors.ts';
import { Fifo } from './fifo.ts';
import * as limits from './limits.ts';
import type { Message } from './message.ts';
import { readable } from './readable.ts';
import { checks } from './settings.ts';
import type { Subscription } from './subscription.ts';

const done: IteratorReturnResult<undefined> = { done: true, value: undefined };

/** A queue of messages, read by any number of readers; each message goes to one of them. */
export class Inbox implements Subscription {
  readonly granted: Map<string, QoS> = new Map();
  readonly refused: Map<string, number> = new Map();
  dropped = 0;
  /** Whether reading has ended for good. New messages are then refused. */
  isReleased = false;
  readonly #options: SubscribeInit;
  readonly #leave: (options: CallOptions) => Promise<void>;
  readonly #offline: () => Promise<void>;
  readonly #setFull: ((isFull: boolean) => void) | undefined;
  readonly #messages: Fifo<Message> = new Fifo();
  #qos0Messages = 0;
  #qos0Bytes = 0;
  #readers: Reader[] = [];
  #isEnded = false;
  #error: MqttError | undefined;
  #unsubscribed: Promise<void> | undefined;

  /**
   * @param leave unsubscribes; called once
   * @param offline returns a promise that is resolved while there is no connection
   * @param setFull asks the connection to pause or resume reading
   */
  constructor(
    options: SubscribeInit,
    leave: (options: CallOptions) => Promise<void>,
    offline: () => Promise<void>,
    setFull?: (isFull: boolean) => void,
  ) {
    if (options.whenFull === 'pause') this.#setFull = setFull;
    this.#options = options;
    this.#leave = leave;
    this.#offline = offline;
  }

  /** Whether only the program acknowledges messages. */
  get isManual(): boolean {
    return this.#options.ack === 'manual';
  }

  async each(
    handle: (message: Message) => Awaitable<void>,
    options: EachOptions<Message> = {},
  ): Promise<void> {
    checks.names('each', options);
    await each(this, handle, options);
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<Message, undefined> {
    let reader: Reader | undefined;
    const read = (): Promise<IteratorResult<Message, undefined>> =>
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
    this.#unsubscribed ??= this.#leave(options);
    return this.#unsubscribed;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.race([this.unsubscribe().catch(() => {}), this.#offline()]);
  }

  /**
   * Adds a message, or refuses it after `release`.
   * @returns false if a QoS 0 message was dropped
   */
  push(message: Message): boolean {
    const { qos, payload } = message;

    if (this.isReleased) refuse([message]);
    else if (this.#readers.length > 0) this.#readers.shift()!.resolve({ value: message });
    else {
      const mustDrop = this.#setFull
        ? this.#qos0Messages >= limits.backlogMessagesMax ||
          this.#qos0Bytes >= limits.backlogBytesMax
        : this.#isFull(payload.length);
      if (qos === 0 && mustDrop) {
        this.dropped += 1;
        return false;
      }
      this.#count(message, 1);
      this.#messages.push(message);
    }
    return true;
  }

  /** Returns unanswered messages to the front of the queue. */
  putBack(messages: readonly Message[]): void {
    const kept = messages.filter(message => !message.answered);
    if (this.isReleased) refuse(kept);
    else {
      this.#messages.unshift(kept);
      while (this.#readers.length > 0 && this.#messages.peek()) this.read(this.#readers.shift()!);
    }
  }

  /** Gives `reader` the next message, now or later, or the error that ended the inbox. */
  read(reader: Reader): void {
    const message = this.#messages.shift();
    if (message) {
      this.#count(message, -1);
      reader.resolve({ value: message });
    } else if (this.#error) reader.reject(this.#error);
    else if (this.#isEnded) reader.resolve(done);
    else this.#readers.push(reader);
  }

  /** Ends every pending read of `reader`. */
  cancel(reader: Reader | undefined): void {
    for (const each of this.#readers.splice(0)) {
      if (each === reader) each.resolve(done);
      else this.#readers.push(each);
    }
  }

  /**
   * Keeps only the newest `messagesMax` QoS 1 and 2 messages. After a lost session, the server can
   * send a full window on top of the unread ones.
   * @returns how many were dropped
   */
  trim(messagesMax: number): number {
    const unread = this.#messages.all().filter(({ qos }) => qos > 0);
    const excess = unread.slice(0, -messagesMax);
    // The server has already forgotten these messages.
    for (const message of excess) message.ack();
    this.#messages.keep(({ qos, answered }) => qos === 0 || !answered);
    this.dropped += excess.length;
    return excess.length;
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
    this.#setFull?.(false);
    this.end();
    const unread = this.#messages.all();
    this.#messages.keep(() => false);
    refuse(unread);
  }

  async *#iterate(
    read: () => Promise<IteratorResult<Message, undefined>>,
  ): AsyncGenerator<Message, undefined> {
    let message: Message | undefined;
    try {
      while (true) {
        ({ value: message } = await read());
        if (message === undefined) return undefined;
        yield message;
        if (!this.isManual) message.ack();
        message = undefined;
      }
    } finally {
      if (message && !this.isManual) this.putBack([message]);
    }
  }

  #count({ qos, payload }: Message, sign: 1 | -1): void {
    if (qos > 0) return;
    this.#qos0Messages += sign;
    this.#qos0Bytes += sign * payload.length;
    this.#setFull?.(this.#qos0Messages > 0 && this.#isFull(0));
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
