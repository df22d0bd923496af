/**
 * The bounds of stored queues. A bound that the user has set holds as it is. In place of the others,
 * each queue gets a share of a memory pool and of a disk pool.
 */
import type { AcceptLog } from '@godwit/storage';
import { ITEM_BYTES } from '@godwit/storage/adapter';
import { quotaOf } from '../../load/quota.ts';
import type { QueueBounds } from '../../settings/chosen-bounds.ts';
import { DeliveryRows, rowBytes } from '../delivery-rows.ts';

/** Fraction of the machine's memory that forms the memory pool. */
const memoryFraction = 0.4;
/** Memory of a message's place in the log's index, at worst. */
const indexBytes = 100;
/** Memory of a stored message that waits in one queue. */
export const storedMessageBytes: number = rowBytes + indexBytes;
/** A smaller log is not divided. It refuses publishers when it is full, which loses nothing. */
const diskPoolBytesMin = 512 * 1024 ** 2;
/** The disk pool of an engine that does not report its capacity. */
const diskPoolBytesDefault = 8 * 1024 ** 3;

const noOverflows = { entries: 0, bytes: 0, memoryBytes: 0 };

type Usage = Pick<AcceptLog, 'usage'>;

export class QueueQuotas {
  /** Messages that wait in all stored queues. A message counts once for each queue. */
  readonly total: DeliveryRows = new DeliveryRows();
  /** The log's entries that belong to overflows, which have pools of their own. */
  overflows: Readonly<typeof noOverflows> = noOverflows;
  readonly #log: Usage;
  readonly #queues: { readonly size: number };
  readonly #memoryPoolBytes: number;
  readonly #chosen: QueueBounds;

  constructor(
    log: Usage,
    queues: { readonly size: number },
    machineBytes: number,
    chosen: QueueBounds = {},
  ) {
    this.#chosen = chosen;
    this.#log = log;
    this.#queues = queues;
    this.#memoryPoolBytes = machineBytes * memoryFraction;
  }

  /** Estimated memory of all queues on the disk. */
  get memoryBytes(): number {
    const rows = this.total.length;
    return (
      rows * rowBytes +
      this.total.spareBytes +
      Math.min(rows, this.#entries) * indexBytes +
      this.overflows.memoryBytes
    );
  }

  /** The rows take so much memory that even short queues matter, as they do in a large fleet. */
  get hasManyRows(): boolean {
    return this.total.length * rowBytes > this.#memoryPoolBytes / 8;
  }

  /** Upper bound on the messages of a queue that now has `length` of them. */
  messagesMax(length: number): number {
    if (this.#chosen.queueMessagesMax !== undefined) return this.#chosen.queueMessagesMax;
    const rows = this.total.length;
    const others = (rows - length) * rowBytes + (this.#entries - length) * indexBytes;
    const quota = quotaOf(this.#memoryPoolBytes, others, this.#queues.size);
    return Math.ceil(quota / storedMessageBytes);
  }

  /** Upper bound on the bytes of a queue that now has `length` messages with `bytes` in all. */
  bytesMax(length: number, bytes: number): number {
    if (this.#chosen.queueBytesMax !== undefined) return this.#chosen.queueBytesMax;
    const { usage } = this.#log;
    const pool = Math.max(diskPoolBytesMin, usage?.capacityBytes ?? diskPoolBytesDefault);
    const used = usage === undefined ? 0 : usage.entryBytes + usage.entries * ITEM_BYTES;
    const overhead = length * ITEM_BYTES;
    const others =
      Math.max(0, used - this.overflows.bytes - bytes - overhead) + (usage?.otherLogsBytes ?? 0);
    const quota = quotaOf(pool, others, this.#queues.size);
    // The share also pays for each entry's overhead, in proportion to what the queue holds now.
    return Math.floor(length === 0 ? quota : (quota * bytes) / (bytes + overhead));
  }

  get #entries(): number {
    return (this.#log.usage?.entries ?? this.total.length) - this.overflows.entries;
  }
}
