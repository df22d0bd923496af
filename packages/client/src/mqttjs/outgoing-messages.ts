/**
 * Tracks unacknowledged QoS 1 and 2 messages by the ids that programs see, and keeps them in the
 * program's store if it has one. Messages stored by an earlier process are sent first.
 */

import { soon } from '../call.ts';
import type { PublishResult } from '../call-options.ts';
import { type ErrorCode, MqttError } from '../errors.ts';
import { abortWith, withResolvers } from '../portable.ts';
import type { AwaitedCalls } from './awaited-calls.ts';
import { called, type IStore, type StoredPacket } from './store.ts';

/** A message that has no id in the store yet. */
export type OutgoingMessage = Omit<StoredPacket, 'messageId'>;
type Send = (message: OutgoingMessage, signal?: AbortSignal) => Promise<PublishResult>;

/** Failures that belong to the message. After any other, the message stays in the store. */
const messageFaults: readonly ErrorCode[] = [
  'aborted',
  'expired',
  'not-supported',
  'packet-too-large',
  'publish-refused',
];
const storedMax = 65_535;

export class OutgoingMessages {
  /** The id of the latest message; 0 before the first. */
  lastId = 0;
  readonly #send: Send;
  readonly #store: IStore | undefined;
  readonly #controllers: Map<number, AbortController> = new Map();
  /** The ids in use in the store. */
  readonly #stored: Set<number> = new Set();
  #lastStored = 0;
  #lastSettledId = 0;
  /** Resolves when the messages from an earlier process have been queued. */
  readonly #restored: Promise<void> | undefined;
  /** Operations that may still write to the store. */
  readonly #pending: Set<Promise<unknown>> = new Set();

  /** Settles when the latest message has been passed to the store. */
  #putTurn: Promise<unknown> | undefined;
  /** Resolves when every message so far has been passed to `send`; undefined without a store. */
  handedOver: Promise<unknown> | undefined;
  /** Wakes the message that waits for a free id in the store. */
  #onIdFree: (() => void) | undefined;
  #isClosed = false;

  constructor(send: Send, store?: IStore) {
    this.#send = send;
    this.#store = store;
    this.#restored = store && this.#resume(store);
    // A read error is reported by each `publish` that needs the store.
    this.handedOver = this.#restored?.catch(() => {});
  }

  /** Whether a QoS 1 or 2 message is unacknowledged. */
  get isBusy(): boolean {
    return this.#controllers.size > 0 || this.#pending.size > 0;
  }

  /** Calls `send` once all earlier messages have been stored and queued; at once without a store. */
  inTurn<T>(send: () => Promise<T>): Promise<T> {
    return this.#store ? this.#inOrder(undefined, send) : send();
  }

  /**
   * @param awaited watches the call. A message that it fails is withdrawn, unless it is stored.
   * @throws the errors of the store and of `send`
   */
  publish(
    message: OutgoingMessage,
    onStored?: () => void,
    awaited?: AwaitedCalls,
  ): Promise<PublishResult> {
    if (message.qos === 0) {
      const cancel = awaited && new AbortController();
      const sent = this.inTurn(() => this.#send(message, cancel?.signal));
      return awaited ? awaited.watch(sent, cancel) : sent;
    }
    this.lastId += 1;
    const id = this.lastId;
    const controller = new AbortController();
    this.#controllers.set(id, controller);
    const { signal } = controller;
    const store = this.#store;
    if (!store && onStored) soon(onStored);
    const sent = store
      ? this.#track(
          this.#inOrder(this.#put(store, message, onStored), packet =>
            this.#sendStored(store, packet, signal),
          ),
        )
      : this.#send(message, signal);
    const settled = sent.finally(() => {
      this.#controllers.delete(id);
      this.#lastSettledId = id;
    });
    return awaited ? awaited.watch(settled, store ? undefined : controller) : settled;
  }

  /** Whether message `id` was the last to settle and no other is pending. */
  isLast(id: number): boolean {
    return this.#controllers.size === 0 && id === this.#lastSettledId;
  }

  /** Rejects the `publish` of message `id`, if it is still pending. */
  remove(id: number): void {
    const controller = this.#controllers.get(id);
    if (controller) abortWith(controller, new Error('Message removed'));
  }

  /** Resolves when the store is up to date. The client must already be closed. */
  async settled(): Promise<void> {
    this.#isClosed = true;
    this.#onIdFree?.();
    await Promise.allSettled([this.#restored]);
    await Promise.allSettled(this.#pending);
  }

  /**
   * Calls `send` after `stored` and after all earlier messages, however the store orders writes.
   */
  async #inOrder<T, Result>(
    stored: T | Promise<T>,
    send: (value: T) => Promise<Result>,
  ): Promise<Result> {
    const previous = this.handedOver;
    const turn = withResolvers<void>();
    this.handedOver = turn.promise;
    try {
      await Promise.allSettled([previous, stored]);
      return send(await stored);
    } finally {
      turn.resolve();
    }
  }

  async #put(
    store: IStore,
    message: OutgoingMessage,
    onStored?: () => void,
  ): Promise<StoredPacket> {
    const id = (this.#putTurn ?? this.#restored!).then(() => this.#nextStored());
    this.#putTurn = id;
    const packet = { ...message, messageId: await id };
    try {
      await called(done => store.put(packet, done));
    } catch (error) {
      this.#freeId(packet.messageId);
      throw error;
    }
    if (onStored) soon(onStored);
    return packet;
  }

  #freeId(messageId: number): void {
    this.#stored.delete(messageId);
    this.#onIdFree?.();
  }

  async #sendStored(
    store: IStore,
    packet: StoredPacket,
    signal: AbortSignal,
  ): Promise<PublishResult> {
    let isOver = true;
    try {
      return await this.#send(packet, signal);
    } catch (error) {
      // If the client has ended, the next process sends the message.
      isOver = !(error instanceof MqttError) || messageFaults.includes(error.code);
      throw error;
    } finally {
      if (isOver) await this.#drop(store, packet);
    }
  }

  async #drop(store: IStore, { messageId }: StoredPacket): Promise<void> {
    await called(done => store.del({ messageId }, done));
    this.#freeId(messageId);
  }

  async #resume(store: IStore): Promise<void> {
    const packets: StoredPacket[] = [];
    await called(done => {
      const stream = store.createStream();
      stream.on('data', packet => packets.push(packet));
      stream.on('end', () => done());
      stream.on('error', done);
    });
    for (const packet of packets) {
      this.#stored.add(packet.messageId);
      // Some stores list by id, so new messages must get higher ones.
      this.#lastStored = Math.max(this.#lastStored, packet.messageId);
      const over: Promise<unknown> =
        packet.cmd === 'publish'
          ? this.#sendStored(store, packet, new AbortController().signal)
          : this.#drop(store, packet);
      // A restored message has no caller to report to.
      this.#track(over).catch(() => {});
    }
  }

  async #nextStored(): Promise<number> {
    while (this.#stored.size >= storedMax) {
      if (this.#isClosed) throw new MqttError('closed');
      await new Promise<void>(resolve => {
        this.#onIdFree = resolve;
      });
    }
    do this.#lastStored = (this.#lastStored % storedMax) + 1;
    while (this.#stored.has(this.#lastStored));
    this.#stored.add(this.#lastStored);
    return this.#lastStored;
  }

  #track<T>(promise: Promise<T>): Promise<T> {
    const settle = (): boolean => this.#pending.delete(promise);
    this.#pending.add(promise);
    promise.then(settle, settle);
    return promise;
  }
}
