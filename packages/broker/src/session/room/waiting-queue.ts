/**
 * The messages that wait for a receiver without a stored session, oldest first. They wait in memory.
 * Beyond the queue's part of the memory they continue in an overflow on the disk, if there is one.
 *
 * - Every message in memory is older than every message in the overflow.
 * - A message returns to memory only when the receiver asks for it.
 *
 * See docs/adr/0077-overflow.md.
 */

import { deliveryBytes, messageBytes } from '../../load/memory-budget.ts';
import { quotaOf } from '../../load/quota.ts';
import type { QueueBounds } from '../../settings/chosen-bounds.ts';
import type { Tenant } from '../../tenants/tenant.ts';
import { type Delivery, DeliveryQueue } from '../delivery.ts';
import type { QueueContext, QueueOverflow } from '../session-queue.ts';

export class WaitingQueue {
  readonly inMemory: DeliveryQueue;
  /** Null while all messages are in memory. */
  overflow: QueueOverflow | null = null;
  /** The number of messages that were ever added. */
  added = 0;
  readonly #context: QueueContext;
  readonly #onLoaded: () => void;
  /** What the queue had in memory when its overflow began. Its share of the disk comes on top. */
  #firstLength = 0;
  #firstBytes = 0;

  /** @param onLoaded is called when a message that {@link at} had to wait for has been read */
  constructor(context: QueueContext, onLoaded: () => void) {
    this.inMemory = new DeliveryQueue(context.queued);
    this.#context = context;
    this.#onLoaded = onLoaded;
  }

  get length(): number {
    return this.inMemory.length + (this.overflow === null ? 0 : this.overflow.length);
  }

  get bytes(): number {
    return this.inMemory.bytes + (this.overflow === null ? 0 : this.overflow.bytes);
  }

  /** The bound that the user has set, or else the default plus the queue's share of disk or memory. */
  messagesMax(own: QueueBounds | undefined): number {
    const { limits, chosenBounds, metrics, memory, durability } = this.#context;
    const { length, overflow } = this;
    const chosen = own?.queueMessagesMax ?? chosenBounds.queueMessagesMax;
    const least = limits.queueMessagesMax;
    if (chosen !== undefined || (overflow === null && 2 * length < least)) return chosen ?? least;
    if (durability?.overflows)
      return (overflow ? this.#firstLength : least) + durability.overflows.messagesMax(overflow);
    const poolLength = memory.basePoolBytes / (messageBytes + deliveryBytes);
    const pool = Math.min(limits.totalQueueMessagesMax, poolLength);
    return Math.max(least, Math.floor(this.#shareOf(pool, metrics.queuedMessages - length)));
  }

  /** Like {@link messagesMax}. @param size the size of a message that is to be added */
  bytesMax(own: QueueBounds | undefined, size = 0): number {
    const { limits, chosenBounds, metrics, memory, durability } = this.#context;
    const { bytes, overflow } = this;
    const chosen = own?.queueBytesMax ?? chosenBounds.queueBytesMax;
    const least = limits.queueBytesMax;
    if (chosen !== undefined || (overflow === null && 2 * (bytes + size) < least))
      return chosen ?? least;
    if (durability?.overflows)
      return (overflow ? this.#firstBytes : least) + durability.overflows.bytesMax(overflow);
    const pool = Math.min(limits.totalQueueBytesMax, memory.basePoolBytes);
    return Math.max(least, Math.floor(this.#shareOf(pool, metrics.queuedBytes - bytes)));
  }

  /** Whether the queue stays within its own bounds with another message. */
  isWithinBounds(own: QueueBounds | undefined, size: number): boolean {
    return this.length < this.messagesMax(own) && this.bytes + size <= this.bytesMax(own, size);
  }

  /** Whether the next message goes to the disk. @param hasMemory see {@link hasPlaceFor} */
  spills(own: QueueBounds | undefined, size: number, hasMemory: boolean): boolean {
    if (this.overflow !== null) return true;
    const { limits } = this.#context;
    const isShort =
      this.length < (own?.queueMessagesMax ?? limits.queueMessagesMax) &&
      this.bytes + size <= (own?.queueBytesMax ?? limits.queueBytesMax);
    return !(hasMemory && isShort) && this.#hasDiskRoom(size);
  }

  /**
   * Whether the memory or the disk, which other queues share, has room for a message.
   * @param hasMemory the memory budget and the limits on all queues allow the message
   */
  hasPlaceFor(size: number, hasMemory: boolean): boolean {
    return (hasMemory && this.overflow === null) || this.#hasDiskRoom(size);
  }

  chargeTo(tenant: Tenant | undefined): void {
    this.inMemory.tenant = tenant;
    this.overflow?.chargeTo(tenant);
  }

  /**
   * Appends a message, even beyond the queue's bounds.
   * @returns false if the message belongs on the disk, and the disk refuses it
   */
  add(own: QueueBounds | undefined, delivery: Delivery, hasMemory: boolean): boolean {
    const spills = this.spills(own, delivery.message.size, hasMemory);
    if (!(spills && this.#spill(delivery))) {
      if (spills && (this.overflow !== null || !hasMemory)) return false;
      this.inMemory.push(delivery);
    }
    this.added += 1;
    return true;
  }

  /**
   * The message at this index, counted from the oldest. Only the first message of the overflow can
   * be asked for. @returns undefined also while that message is read from the disk
   */
  at(index: number): Delivery | undefined {
    const { inMemory, overflow } = this;
    if (overflow !== null && index === inMemory.length) {
      const delivery = overflow.peek(this.#onLoaded);
      if (delivery === undefined) return undefined;
      this.#dropFromDisk();
      inMemory.push(delivery);
    }
    return inMemory.at(index);
  }

  /** @returns false if the queue is empty */
  dropOldest(): boolean {
    return this.inMemory.dropOldest() || this.#dropFromDisk();
  }

  /** Empties the queue. The messages of groups that are on the disk go to other members. */
  clear(): void {
    this.inMemory.clear();
    this.overflow?.close();
    this.overflow = null;
  }

  #shareOf(pool: number, usedByOthers: number): number {
    return quotaOf(pool, usedByOthers, this.#context.metrics.sessions + 1);
  }

  #hasDiskRoom(size: number): boolean {
    return this.#context.durability?.overflows?.hasRoomFor(size) === true;
  }

  #spill(delivery: Delivery): boolean {
    const { inMemory } = this;
    if (this.overflow !== null) return this.overflow.push(delivery);
    const overflow = this.#context.durability!.overflows!.open();
    overflow.chargeTo(inMemory.tenant);
    if (!overflow.push(delivery)) return false;
    this.overflow = overflow;
    this.#firstLength = inMemory.length;
    this.#firstBytes = inMemory.bytes;
    return true;
  }

  #dropFromDisk(): boolean {
    const { overflow } = this;
    if (overflow === null) return false;
    overflow.shift();
    if (overflow.length === 0) this.overflow = null;
    return true;
  }
}
