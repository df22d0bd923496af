/**
 * One subscription: what has been received for it and nobody has asked for yet, and who asks.
 * Messages of QoS 1 and 2 are bounded by the window that the server keeps to, and those of sessions
 * that the server lost by `trim`; those of QoS 0 are bounded here, and dropped beyond that.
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
  /** Nobody will read any more: what comes is refused. */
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
  #left: Promise<void> | undefined;

  /**
   * @param leave unsubscribes; called once
   * @param offline settled as long as there is no connection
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

  /** Only the user acknowledges. */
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
      // a call of `next` may be pending
      this.cancel(reader);
      return leave(value);
    };
    return messages;
  }

  toReadable(): ReadableStream<Message> {
    return readable(this[Symbol.asyncIterator]());
  }

  unsubscribe(options: CallOptions = {}): Promise<void> {
    this.#left ??= this.#leave(options);
    return this.#left;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.race([this.unsubscribe().catch(() => {}), this.#offline()]);
  }

  /** Takes a message in, unless it is of QoS 0 and there is no room, or nobody will read it. */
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

  /** Puts back what was read and awaits its answer still; it comes first again. */
  putBack(messages: readonly Message[]): void {
    const kept = messages.filter(message => !message.answered);
    if (this.isReleased) refuse(kept);
    else {
      this.#messages.unshift(kept);
      while (this.#readers.length > 0 && this.#messages.peek()) this.read(this.#readers.shift()!);
    }
  }

  /** Hands over the next message, at once or later; or the error that ended the inbox. */
  read(reader: Reader): void {
    const message = this.#messages.shift();
    if (message) {
      this.#count(message, -1);
      reader.resolve({ value: message });
    } else if (this.#error) reader.reject(this.#error);
    else if (this.#isEnded) reader.resolve(done);
    else this.#readers.push(reader);
  }

  /** `reader` waits no more: it is done, as often as it waited. */
  cancel(reader: Reader | undefined): void {
    for (const each of this.#readers.splice(0)) {
      if (each === reader) each.resolve(done);
      else this.#readers.push(each);
    }
  }

  /**
   * The server has lost the session, and sends as many messages again as its window holds. Of what
   * is here of QoS 1 and 2 the newest `messagesMax` stay. @returns how many were dropped
   */
  trim(messagesMax: number): number {
    const unread = this.#messages.all().filter(({ qos }) => qos > 0);
    const excess = unread.slice(0, -messagesMax);
    // the server that sent them does not know of them any more
    for (const message of excess) message.ack();
    this.#messages.keep(({ qos, answered }) => qos === 0 || !answered);
    this.dropped += excess.length;
    return excess.length;
  }

  /** No more will come. What is there can still be read, and then the error, if there is one. */
  end(error?: MqttError): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#error = error;
    for (const reader of this.#readers.splice(0)) this.read(reader);
  }

  /** Nobody will read any more: what is here, and what still comes, is refused. */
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

/** The server is done with them; it need not know more than that they were not used. */
function refuse(messages: readonly Message[]): void {
  for (const message of messages) message.nack(implementationSpecificError);
}
