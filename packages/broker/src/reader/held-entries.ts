/** The newer messages of a reader: the entries that it holds in the accept log, or only in memory, oldest first. */
import type { AcceptLog } from '@godwit/storage';
import { EntryView } from '../format/entry-view.ts';
import { releaseSoon } from '../message/release-soon.ts';
import { firstOf, newBatch, rowBytes } from './batch-format.ts';
import type { ReadBatch } from './reader.ts';

/** Cells in a row: the message's number, its position in the log or 0, the size of its packet, and
 * its time, which is 0 if the entry's own time applies. */
const width = 4;
const rowsMin = 1024;
/** Memory of a packet that is not in the log, beside its bytes. */
export const packetOverheadBytes = 250;

const view = new EntryView();

export class HeldEntries {
  /** The bytes that the messages would take in a backlog. */
  bytes = 0;
  readonly #log: AcceptLog;
  /** The memory of the messages that are not in the log, in bytes. */
  unstoredBytes = 0;
  /** The packets of the messages that are not in the log, by their numbers. */
  readonly #unstored = new Map<number, Uint8Array>();
  #cells = new Float64Array(rowsMin * width);
  /** The rows in use are those from `#head` up to, but not including, `#tail`. */
  #head = 0;
  #tail = 0;

  constructor(log: AcceptLog) {
    this.#log = log;
  }

  get length(): number {
    return this.#tail - this.#head;
  }

  /** The number of the oldest message. The list must not be empty. */
  get firstNumber(): number {
    return this.#cells[this.#head * width];
  }

  push(number: number, at: number, size: number, timeMs = 0): void {
    if (this.#tail * width === this.#cells.length) this.#resize();
    const cell = this.#tail * width;
    this.#cells[cell] = number;
    this.#cells[cell + 1] = at;
    this.#cells[cell + 2] = size;
    this.#cells[cell + 3] = timeMs;
    this.#tail += 1;
    this.bytes += size + rowBytes;
  }

  /** Adds a message that is not in the log. */
  pushUnstored(number: number, packet: Uint8Array, timeMs: number): void {
    this.#unstored.set(number, packet);
    this.unstoredBytes += packet.length + packetOverheadBytes;
    this.push(number, 0, packet.length, timeMs);
  }

  /** Releases the entries of the messages up to `number`. */
  release(number: number): void {
    const cells = this.#cells;
    for (; this.#head < this.#tail && cells[this.#head * width] <= number; this.#head += 1) {
      const cell = this.#head * width;
      if (cells[cell + 1] !== 0) this.#log.release(cells[cell + 1]);
      else {
        this.#unstored.delete(cells[cell]);
        this.unstoredBytes -= cells[cell + 2] + packetOverheadBytes;
      }
      this.bytes -= cells[cell + 2] + rowBytes;
    }
  }

  /** Replaces the time of each message, oldest first. */
  mapTimes(timeOf: (number: number, timeMs: number) => number): void {
    for (let cell = this.#head * width; cell < this.#tail * width; cell += width) {
      this.#cells[cell + 3] = timeOf(this.#cells[cell], this.#cells[cell + 3]);
    }
  }

  hasAfter(number: number): boolean {
    return this.length > 0 && this.#cells[(this.#tail - 1) * width] > number;
  }

  /** Reads consecutively numbered messages above `after`, for which {@link hasAfter} must hold. */
  async read(
    after: number,
    messagesMax: number,
    bytesMax: number,
    allocate: typeof newBatch = newBatch,
  ): Promise<ReadBatch> {
    // Rows never move in place, so this view stays valid while the disk is read.
    const rows = this.#cells.subarray(this.#rowAfter(after) * width, this.#tail * width);
    const first = rows[0];
    let count = 1;
    let size = rows[2];
    for (; count < messagesMax && count * width < rows.length; count += 1) {
      if (rows[count * width] !== first + count || size + rows[count * width + 2] > bytesMax) break;
      size += rows[count * width + 2];
    }
    const batch = allocate(first, count, size);
    let end = 0;
    for (let i = 0; i < count; i += 1) {
      const isReleased = this.length === 0 || this.firstNumber > first + i;
      if (isReleased) return firstOf(batch, i);
      const [at, packetSize] = [rows[i * width + 1], rows[i * width + 2]];
      const found = at === 0 ? this.#unstored.get(first + i)! : this.#log.read(at);
      const entry = found instanceof Uint8Array ? found : await found;
      if (at !== 0) {
        view.read(entry);
        releaseSoon(view, entry.length);
      }
      batch.bytes.set(entry.subarray(entry.length - packetSize), end);
      end += packetSize;
      batch.ends[i] = end;
      batch.timesMs[i] = rows[i * width + 3] || view.arrivedAtMs;
    }
    return batch;
  }

  #rowAfter(number: number): number {
    let [low, high] = [this.#head, this.#tail];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#cells[middle * width] <= number) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #resize(): void {
    const { length } = this;
    const cells = new Float64Array(Math.max(rowsMin, 2 * length) * width);
    cells.set(this.#cells.subarray(this.#head * width));
    this.#cells = cells;
    this.#head = 0;
    this.#tail = length;
  }
}
