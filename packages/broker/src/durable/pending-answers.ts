/**
 * A queue of log entries that are not durable yet, each followed by the acknowledgements that wait
 * for it. It is a ring of parallel arrays, so a row allocates nothing.
 */
import type { Publisher } from './publisher.ts';

const capacityMin = 64;

export class PendingAnswers {
  length: number;
  #ats: Float64Array;
  /** The publisher to acknowledge; null in the row of a log entry. */
  #publishers: (Publisher | null)[];
  #packetIds: Uint16Array;
  #types: Uint8Array;
  #reasonCodes: Uint8Array;
  #mask: number;
  #head: number;

  constructor() {
    this.length = 0;
    this.#ats = new Float64Array(capacityMin);
    this.#publishers = new Array<Publisher | null>(capacityMin).fill(null);
    this.#packetIds = new Uint16Array(capacityMin);
    this.#types = new Uint8Array(capacityMin);
    this.#reasonCodes = new Uint8Array(capacityMin);
    this.#mask = capacityMin - 1;
    this.#head = 0;
  }

  /** Position of the oldest row. */
  get at(): number {
    return this.#ats[this.#head];
  }

  get publisher(): Publisher | null {
    return this.#publishers[this.#head];
  }

  get packetId(): number {
    return this.#packetIds[this.#head];
  }

  get type(): number {
    return this.#types[this.#head];
  }

  get reasonCode(): number {
    return this.#reasonCodes[this.#head];
  }

  push(
    at: number,
    publisher: Publisher | null,
    packetId: number,
    type: number,
    reasonCode: number,
  ): void {
    if (this.length > this.#mask) this.#grow();
    const row = (this.#head + this.length) & this.#mask;
    this.#ats[row] = at;
    this.#publishers[row] = publisher;
    this.#packetIds[row] = packetId;
    this.#types[row] = type;
    this.#reasonCodes[row] = reasonCode;
    this.length += 1;
  }

  shift(): void {
    this.#publishers[this.#head] = null;
    this.#head = (this.#head + 1) & this.#mask;
    this.length -= 1;
  }

  #grow(): void {
    const capacity = 2 * (this.#mask + 1);
    const ats = new Float64Array(capacity);
    const publishers = new Array<Publisher | null>(capacity).fill(null);
    const packetIds = new Uint16Array(capacity);
    const types = new Uint8Array(capacity);
    const reasonCodes = new Uint8Array(capacity);
    for (let i = 0; i < this.length; i += 1) {
      const row = (this.#head + i) & this.#mask;
      ats[i] = this.#ats[row];
      publishers[i] = this.#publishers[row];
      packetIds[i] = this.#packetIds[row];
      types[i] = this.#types[row];
      reasonCodes[i] = this.#reasonCodes[row];
    }
    this.#ats = ats;
    this.#publishers = publishers;
    this.#packetIds = packetIds;
    this.#types = types;
    this.#reasonCodes = reasonCodes;
    this.#mask = capacity - 1;
    this.#head = 0;
  }
}
