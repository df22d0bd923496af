/**
 * Holds the unread messages of a subscription of the embedding program. The limits, the queue-full
 * policy and the alarms are those of a session in memory. It never calls the program while routing.
 */
import type { QoS } from '@godwit/protocol';
import type { QueueAlarm } from '../hooks/queue-alarm.ts';
import { deliveryBytes, messageBytes } from '../load/memory-budget.ts';
import type { Message } from '../message/message.ts';
import type { RefusalCause } from '../refusals/causes.ts';
import type { RefusalLog } from '../refusals/refusal-log.ts';
import type { DeliveryTerms } from '../routing/receiver.ts';
import { Delivery } from '../session/delivery.ts';
import { type BoundedReceiver, makeRoom, reportFullQueue } from '../session/room/full-queue.ts';
import { queueRoomBytes } from '../session/room/queue-memory.ts';
import { WaitingQueue } from '../session/room/waiting-queue.ts';
import type { QueueContext } from '../session/session-queue.ts';
import type { SubscribeOptions } from './broker-subscription.ts';

export interface ReceiverContext extends QueueContext {
  readonly refusals: RefusalLog;
}

const noBounds = { queueMessagesMax: Infinity, queueBytesMax: Infinity };

export class LocalReceiver implements BoundedReceiver {
  /** The name in alarms and in the log of refusals. */
  readonly clientId: string;
  readonly context: ReceiverContext;
  readonly isDurable = false;
  readonly isConnected = true;
  readonly queue: LocalQueue;
  queueAlarm: QueueAlarm['level'] | null = null;
  dropped = 0;
  readonly #onMessage: () => void;

  constructor(
    context: ReceiverContext,
    clientId: string,
    options: SubscribeOptions,
    onMessage: () => void,
  ) {
    this.clientId = clientId;
    this.context = context;
    this.queue = new LocalQueue(context, options, onMessage);
    this.#onMessage = onMessage;
  }

  offer(message: Message, { qos, retainAsPublished }: DeliveryTerms): void {
    this.add(message, qos, retainAsPublished && message.retain);
  }

  offerRun(): boolean {
    return false;
  }

  /** Queues a message, or counts it as dropped. */
  add(message: Message, qosMax: QoS, retain: boolean): void {
    const { queueGate, metrics } = this.context;
    const { queue } = this;
    const qos = Math.min(message.qos, qosMax) as QoS;
    // At a total limit, dropping this queue's older messages might not free any memory.
    const hasPlace = queue.hasCommonRoom(message.size) || queueGate.hasAdmitted(this);
    if (hasPlace && makeRoom(this, message.size) && queue.add(message, qos, retain)) {
      this.#onMessage();
      return;
    }
    this.reportFullQueue();
    metrics.messagesDroppedQueueFull += 1;
    this.recordDrop('queue_full', message.topic);
  }

  hasRoomFor(size: number): boolean {
    return this.queue.hasRoomFor(size) && this.queue.hasCommonRoom(size);
  }

  get isSpilling(): boolean {
    return this.queue.waiting.overflow !== null;
  }

  dropOldest(): boolean {
    return this.queue.waiting.dropOldest();
  }

  reportFullQueue(): void {
    reportFullQueue(this);
  }

  recordDrop(cause: RefusalCause, topic: string, count = 1): void {
    this.dropped += count;
    this.context.refusals.add('drop', cause, { clientId: this.clientId }, topic, count);
  }
}

class LocalQueue {
  readonly waiting: WaitingQueue;
  readonly #context: QueueContext;
  readonly #options: SubscribeOptions;

  constructor(context: QueueContext, options: SubscribeOptions, onLoaded: () => void) {
    this.waiting = new WaitingQueue(context, onLoaded);
    this.#context = context;
    this.#options = { ...options };
  }

  get length(): number {
    return this.waiting.length;
  }

  get bytes(): number {
    return this.waiting.bytes;
  }

  get messagesMax(): number {
    return this.waiting.messagesMax(this.#options);
  }

  get bytesMax(): number {
    return this.waiting.bytesMax(this.#options);
  }

  /** An empty queue takes any message, because even a reader that keeps up reads through the queue. */
  hasRoomFor(size: number): boolean {
    return this.length === 0 || this.waiting.isWithinBounds(this.#options, size);
  }

  /** Whether the memory or the disk, which other queues share, has room. A lack of memory is counted. */
  hasCommonRoom(size: number): boolean {
    if (this.waiting.hasPlaceFor(size, this.#hasMemory(size))) return true;
    if (this.#isWithinTotals(size)) this.#context.memory.countRefusal('queues');
    return false;
  }

  /** @returns false if the message would have to wait on the disk, and cannot */
  add(message: Message, qos: QoS, retain: boolean): boolean {
    const { waiting } = this;
    const { size } = message;
    // An empty queue keeps a message of any size in memory, if there is some.
    const bounds = this.length === 0 ? noBounds : this.#options;
    const hasMemory = this.#hasMemory(size);
    if (qos === 0 && waiting.spills(bounds, size, hasMemory)) return false;
    return waiting.add(bounds, new Delivery(message, qos, retain, null), hasMemory);
  }

  /** Other queues must not starve a reader that keeps up, so it gets a client's window. */
  #isWithinTotals(size: number): boolean {
    const { queued, limits } = this.#context;
    return this.length < limits.inflightMax || queued.hasRoomFor(size);
  }

  /** Whether the limits of all queues and the memory budget allow the message. */
  #hasMemory(size: number): boolean {
    if (!this.#isWithinTotals(size)) return false;
    if (this.#context.memory.hasAmpleRoom(size)) return true;
    const { bytes, length } = this.waiting.inMemory;
    const heldBytes = bytes + length * (messageBytes + deliveryBytes);
    return size <= queueRoomBytes(this.#context, 'queues', heldBytes);
  }
}
