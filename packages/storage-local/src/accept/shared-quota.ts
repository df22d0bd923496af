/**
 * One bound for the accept logs of several threads. Each log publishes its use in shared memory, and
 * may take what the others leave. A quarter of the bound is reserved in equal parts, so that a full
 * log cannot stop the others.
 */
import { Quota } from '@godwit/storage/adapter';

/** One log's place among the logs that share a bound. */
export interface QuotaShare {
  /** The result of {@link newQuotaTable}, which all the logs have in common. */
  readonly table: Int32Array;
  readonly index: number;
}

/** Use is published in steps of this size, so that the threads rarely write the shared memory. */
const stepBytes = 256 * 1024;
const reservedFraction = 1 / 4;

/** The table has each log's present use, followed by each log's use at its start. */
export function newQuotaTable(logs: number): Int32Array {
  return new Int32Array(new SharedArrayBuffer(2 * logs * Int32Array.BYTES_PER_ELEMENT));
}

export class SharedQuota extends Quota {
  readonly #index: number;
  readonly #uses: Int32Array;
  readonly #usesAtStart: Int32Array;
  readonly #reservedBytes: number;

  constructor(name: string, bytesMax: number, { table, index }: QuotaShare) {
    super(name, bytesMax);
    this.#index = index;
    this.#uses = table.subarray(0, table.length / 2);
    this.#usesAtStart = table.subarray(table.length / 2);
    this.#reservedBytes = (bytesMax * reservedFraction) / this.#uses.length;
  }

  get usedByOthers(): number {
    return this.#sumOfOthers(this.#uses, 0);
  }

  get usedByOthersAtStart(): number {
    return this.#sumOfOthers(this.#usesAtStart, 0);
  }

  override get free(): number {
    const reserved = this.#reservedBytes;
    return Math.max(reserved, this.bytesMax - this.#sumOfOthers(this.#uses, reserved)) - this.used;
  }

  override take(bytes: number): boolean {
    const isTaken = super.take(bytes);
    this.#publish(this.#uses);
    return isTaken;
  }

  /** A log calls this once, with the entries that it has loaded. */
  override charge(bytes: number): void {
    super.charge(bytes);
    this.#publish(this.#uses);
    this.#publish(this.#usesAtStart);
  }

  override give(bytes: number): void {
    super.give(bytes);
    this.#publish(this.#uses);
  }

  #publish(uses: Int32Array): void {
    const steps = Math.floor(this.used / stepBytes);
    if (uses[this.#index] !== steps) Atomics.store(uses, this.#index, steps);
  }

  #sumOfOthers(uses: Int32Array, bytesMin: number): number {
    let sum = 0;
    for (let at = 0; at < uses.length; at += 1)
      if (at !== this.#index) sum += Math.max(bytesMin, uses[at] * stepBytes);
    return sum;
  }
}
