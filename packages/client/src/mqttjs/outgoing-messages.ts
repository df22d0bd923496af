/**
 * Messages of QoS 1 and 2 that are not acknowledged yet: by the numbers that programs know them by,
 * and in a store of the program's own, if it has one. What that store holds from an earlier process
 * goes out first.
 */
import type { PublishResult } from '../call-options.ts';
import { MqttError } from '../errors.ts';
import { called, type IStore, type StoredPacket } from './store.ts';

/** A message before the store has a number for it. */
export type OutgoingMessage = Omit<StoredPacket, 'messageId'>;
type Send = (message: OutgoingMessage, signal: AbortSignal) => Promise<PublishResult>;

const storedMax = 65_535;

export class OutgoingMessages {
  /** Of the message published last; 0 before the first. */
  lastId = 0;
  readonly #send: Send;
  readonly #store: IStore | undefined;
  readonly #underWay: Map<number, AbortController> = new Map();
  /** Numbers that the store knows its packets by. */
  readonly #stored: Set<number> = new Set();
  #lastStored = 0;
  /** Resolves when the messages that the store had are on their way. */
  readonly #isRead: Promise<void> | undefined;
  /** What may still have something to tell the store. */
  readonly #pending: Set<Promise<unknown>> = new Set();

  constructor(send: Send, store?: IStore) {
    this.#send = send;
    this.#store = store;
    this.#isRead = store && this.#resume(store);
    // whoever publishes hears of it
    this.#isRead?.catch(() => {});
  }

  /** @throws Error of the store; those of `send` */
  publish(message: OutgoingMessage): Promise<PublishResult> {
    this.lastId += 1;
    const id = this.lastId;
    const controller = new AbortController();
    this.#underWay.set(id, controller);
    const sent = this.#store
      ? this.#track(this.#storeAndSend(this.#store, message, controller.signal))
      : this.#send(message, controller.signal);
    return sent.finally(() => this.#underWay.delete(id));
  }

  /** Its `publish` rejects; without effect when it is over. */
  remove(id: number): void {
    this.#underWay.get(id)?.abort(new Error('Message removed'));
  }

  /** Resolves when the store has heard how all ended; the client must be closed. */
  async settled(): Promise<void> {
    await Promise.allSettled([this.#isRead]);
    await Promise.allSettled(this.#pending);
  }

  async #storeAndSend(
    store: IStore,
    message: OutgoingMessage,
    signal: AbortSignal,
  ): Promise<PublishResult> {
    await this.#isRead;
    const packet = { ...message, messageId: this.#nextStored() };
    await called(done => store.put(packet, done));
    return this.#sendStored(store, packet, signal);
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
      // the next process is to send it
      isOver = !(error instanceof MqttError && error.code === 'closed');
      throw error;
    } finally {
      if (isOver) await this.#drop(store, packet);
    }
  }

  async #drop(store: IStore, { messageId }: StoredPacket): Promise<void> {
    await called(done => store.del({ messageId }, done));
    this.#stored.delete(messageId);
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
      const over: Promise<unknown> =
        packet.cmd === 'publish'
          ? this.#sendStored(store, packet, new AbortController().signal)
          : this.#drop(store, packet);
      // nobody else waits for it
      this.#track(over).catch(() => {});
    }
  }

  #nextStored(): number {
    if (this.#stored.size >= storedMax) throw new MqttError('queue-full');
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
