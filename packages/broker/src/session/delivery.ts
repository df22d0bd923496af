/** Messages that a session holds, because they are queued or may have to be resent. */

import type { QoS } from '@godwit/protocol';
import { MemoryBudget } from '../load/memory-budget.ts';
import type { Message } from '../message/message.ts';
import type { Metrics } from '../metrics/metrics.ts';
import type { Tenant } from '../tenants/tenant.ts';

export class Delivery {
  /** A lasting copy of the message. */
  readonly message: Message;
  readonly qos: QoS;
  readonly retain: boolean;
  /** Encoded Subscription Identifier properties, or null. */
  readonly identifiers: Uint8Array | null;
  /** The shared filter that matched, including `$share/`, for passing the message on; or null. */
  readonly groupFilter: string | null;
  /** The memory budget counts this delivery as in flight. */
  isCounted: boolean;

  constructor(
    message: Message,
    qos: QoS,
    retain: boolean,
    identifiers: Uint8Array | null,
    groupFilter: string | null = null,
  ) {
    this.message = message.kept();
    this.qos = qos;
    this.retain = retain;
    this.identifiers = identifiers;
    this.groupFilter = groupFilter;
    this.isCounted = false;
  }
}

/** The total of all queues in memory. The bytes of a message in several queues count once. */
export class QueueTotal {
  readonly #metrics: Metrics;
  readonly #messagesMax: number;
  readonly #bytesMax: number;
  readonly #memory: MemoryBudget;

  constructor(
    metrics: Metrics,
    messagesMax: number,
    bytesMax: number,
    memory: MemoryBudget = new MemoryBudget(0, metrics),
  ) {
    this.#memory = memory;
    this.#metrics = metrics;
    this.#messagesMax = messagesMax;
    this.#bytesMax = bytesMax;
  }

  /** Whether the total limits allow another message. */
  hasRoomFor(size: number): boolean {
    const { queuedMessages, queuedBytes } = this.#metrics;
    return queuedMessages < this.#messagesMax && queuedBytes + size <= this.#bytesMax;
  }

  add(message: Message): void {
    this.#metrics.queuedMessages += 1;
    if (message.holders === 0) this.#metrics.queuedBytes += message.size;
    message.holders += 1;
    this.#memory.hold(message);
  }

  remove(message: Message): void {
    this.#metrics.queuedMessages -= 1;
    message.holders -= 1;
    this.#memory.release(message);
    if (message.holders === 0) this.#metrics.queuedBytes -= message.size;
  }
}

/** A first-in, first-out ring that doubles when it is full. */
export class DeliveryQueue {
  /** Sum of the messages' sizes, each counted in full though they may be shared. */
  bytes: number;
  /** Set if the bytes also count for a tenant. Other queues spend no memory on it. */
  declare tenant: Tenant | undefined;
  readonly #total: QueueTotal;
  #ring: (Delivery | undefined)[];
  #head: number;
  #length: number;

  constructor(total: QueueTotal) {
    this.bytes = 0;
    this.#total = total;
    this.#ring = [];
    this.#head = 0;
    this.#length = 0;
  }

  get length(): number {
    return this.#length;
  }

  push(delivery: Delivery): void {
    if (this.#length === this.#ring.length) this.#grow();
    this.#ring[(this.#head + this.#length) & (this.#ring.length - 1)] = delivery;
    this.#length += 1;
    this.#count(delivery.message.size);
    this.#total.add(delivery.message);
  }

  /** Returns up to `count` of the oldest deliveries without removing them. */
  first(count: number): Delivery[] {
    const end = this.#head + Math.min(count, this.#length);
    const wrapped = this.#ring.slice(0, Math.max(0, end - this.#ring.length));
    return this.#ring.slice(this.#head, end).concat(wrapped) as Delivery[];
  }

  /** Returns the oldest delivery without removing it. */
  peek(): Delivery | undefined {
    return this.#length === 0 ? undefined : this.#ring[this.#head];
  }

  shift(): Delivery | undefined {
    if (this.#length === 0) return undefined;
    const delivery = this.#ring[this.#head]!;
    this.#ring[this.#head] = undefined;
    this.#head = (this.#head + 1) & (this.#ring.length - 1);
    this.#length -= 1;
    this.#count(-delivery.message.size);
    this.#total.remove(delivery.message);
    if (this.#length === 0 && this.#ring.length > 64) this.#ring = [];
    if (this.#ring.length === 0) this.#head = 0;
    return delivery;
  }

  at(index: number): Delivery | undefined {
    if (index < 0 || index >= this.#length) return undefined;
    return this.#ring[(this.#head + index) & (this.#ring.length - 1)];
  }

  /** Removes one delivery, and closes the gap from the nearer end. */
  removeAt(index: number): void {
    const ring = this.#ring;
    const mask = ring.length - 1;
    const delivery = this.at(index)!;
    const step = 2 * index < this.#length ? -1 : 1;
    const end = step < 0 ? this.#head : this.#head + this.#length - 1;
    for (let at = this.#head + index; at !== end; at += step)
      ring[at & mask] = ring[(at + step) & mask];
    ring[end & mask] = undefined;
    // The delivery takes the place before the others, where `shift` finds it.
    if (step > 0) this.#head = (this.#head - 1) & mask;
    ring[this.#head] = delivery;
    this.shift();
  }

  /** Removes deliveries from anywhere in the queue. The others keep their order. */
  remove(unwanted: ReadonlySet<Delivery>): void {
    for (let left = this.#length; left > 0; left -= 1) {
      const delivery = this.shift()!;
      if (!unwanted.has(delivery)) this.push(delivery);
    }
  }

  /** @returns false if the queue is empty */
  dropOldest(): boolean {
    return this.shift() !== undefined;
  }

  clear(): void {
    while (this.dropOldest());
    this.bytes = 0;
    this.#ring = [];
    this.#head = 0;
    this.#length = 0;
  }

  #count(bytes: number): void {
    this.bytes += bytes;
    if (this.tenant !== undefined) this.tenant.queuedBytes += bytes;
  }

  #grow(): void {
    const grown = new Array<Delivery | undefined>(Math.max(8, this.#ring.length * 2));
    for (let i = 0; i < this.#length; i += 1) {
      grown[i] = this.#ring[(this.#head + i) & (this.#ring.length - 1)];
    }
    this.#ring = grown;
    this.#head = 0;
  }
}

/** A stored message that is in flight to a session. Only its stored queue reads the fields. */
export class StoredDelivery {
  readonly number: number;
  /** Position in the accept log; 0 once the client has the message. */
  at: number;
  readonly place: number;

  constructor(number: number, at: number, place: number) {
    this.number = number;
    this.at = at;
    this.place = place;
  }
}
