/**
 * Allocates pieces of any length from a few large segments. Once much space is freed, the live
 * pieces of the emptiest segment are moved and their owners are notified. Waste so stays below
 * about half of the live bytes.
 */

import { giveUpMemory, lastingMemory } from './lasting-memory.ts';

/** Every piece begins with its length and its owner, a word each. */
export const headBytes = 8;
/** The longest piece, its head included. */
export const pieceBytesMax: number = 256 * 1024;

const unitShift = 3;
const unitBytes = 1 << unitShift;
const segmentShift = 20;
const segmentBytes = 1 << segmentShift;
const firstSegmentBytes = 4096;
/** The number of segments that a 32-bit address, counted in units, can reach. */
const segmentsMax = 2 ** (32 + unitShift - segmentShift);
/** Up to here a loop beats making views for `set`. */
const loopWords = 48;

class Segment {
  readonly bytes: Uint8Array;
  readonly words: Int32Array;
  /** Where the next piece goes. */
  end = 0;
  /** Bytes of living pieces. */
  live = 0;

  constructor(length: number) {
    this.bytes = new Uint8Array(lastingMemory(length));
    this.words = new Int32Array(this.bytes.buffer);
  }
}

export class Pieces {
  /** Told that an owner's piece is elsewhere now. */
  readonly #onMove: (owner: number, address: number) => void;
  /** Segments by number; the number is the upper part of an address. */
  readonly #segments: (Segment | null)[] = [];
  /** Number of the segment that new pieces go to. */
  #head = 0;
  #live = 0;
  /** Length of all segments. */
  #length = 0;
  /** An emptied segment, for the next one. */
  #spare: Segment | null = null;

  constructor(onMove: (owner: number, address: number) => void) {
    this.#onMove = onMove;
  }

  /** None of it is needed any more. */
  giveUp(): void {
    giveUpMemory(this.#length);
  }

  /** Bytes of all segments; one more may wait to be used again. */
  get length(): number {
    return this.#length;
  }

  /** Whether there are addresses for 64 MiB more: not above some 30 GiB. */
  get hasRoom(): boolean {
    return this.#length < (segmentsMax - 128) * segmentBytes;
  }

  /** The segment that contains `address`; {@link offsetOf} gives the position in it. */
  bytesAt(address: number): Uint8Array {
    return this.#segments[address >>> (segmentShift - unitShift)]!.bytes;
  }

  /** The segment that contains `address`, as 32-bit words. */
  wordsAt(address: number): Int32Array {
    return this.#segments[address >>> (segmentShift - unitShift)]!.words;
  }

  /**
   * Allocates an uncleared piece of at least `bytes`, including its header. Other pieces may move.
   * @param owner above 0
   */
  allocate(bytes: number, owner: number): number {
    const length = rounded(bytes);
    if (!this.#fits(length)) {
      this.#compact();
      if (!this.#fits(length)) this.#open(length);
    }
    return this.#cut(length, owner);
  }

  /** Gives a piece back. Others may move. */
  free(address: number): void {
    const number = address >>> (segmentShift - unitShift);
    const segment = this.#segments[number]!;
    const offset = offsetOf(address);
    const length = segment.words[offset >> 2];
    segment.words[(offset >> 2) + 1] = 0;
    this.#count(segment, -length);
    if (segment.live === 0) {
      if (number === this.#head) segment.end = 0;
      else this.#drop(number);
    } else if (offset + length === segment.end) segment.end = offset;
    this.#compact();
  }

  /** Makes a piece shorter, where that is worth it; it stays where it is. */
  shorten(address: number, bytes: number): void {
    const words = this.wordsAt(address);
    const at = offsetOf(address) >> 2;
    const length = rounded(bytes);
    const rest = words[at] - length;
    if (rest <= length >> 2) return;
    words[at] = length;
    words[at + (length >> 2)] = rest;
    words[at + (length >> 2) + 1] = 0;
    this.#count(this.#segments[address >>> (segmentShift - unitShift)]!, -rest);
  }

  #fits(length: number): boolean {
    const head = this.#segments[this.#head];
    return head !== undefined && head !== null && head.end + length <= head.bytes.length;
  }

  #count(segment: Segment, bytes: number): void {
    segment.live += bytes;
    this.#live += bytes;
  }

  #cut(length: number, owner: number): number {
    const segment = this.#segments[this.#head]!;
    const offset = segment.end;
    segment.end += length;
    segment.words[offset >> 2] = length;
    segment.words[(offset >> 2) + 1] = owner;
    this.#count(segment, length);
    return (this.#head << (segmentShift - unitShift)) | (offset >> unitShift);
  }

  /** Begins a segment: as long as all before together, up to the usual length. */
  #open(pieceBytes: number): void {
    const wanted = Math.min(segmentBytes, Math.max(firstSegmentBytes, this.#length, pieceBytes));
    const segment = this.#spare ?? new Segment(wanted);
    this.#spare = null;
    const free = this.#segments.indexOf(null);
    this.#head = free < 0 ? this.#segments.length : free;
    this.#segments[this.#head] = segment;
    this.#length += segment.bytes.length;
  }

  #drop(number: number): void {
    const segment = this.#segments[number]!;
    this.#segments[number] = null;
    this.#length -= segment.bytes.length;
    if (segment.bytes.length < segmentBytes) return;
    if (this.#spare !== null) giveUpMemory(segmentBytes);
    segment.end = 0;
    this.#spare = segment;
  }

  /** Where too much is dead, empties the segment that has the least to be moved. */
  #compact(): void {
    if (this.#length - this.#live <= this.#live / 2 + segmentBytes) return;
    let emptiest = -1;
    let least = segmentBytes;
    for (const [number, segment] of this.#segments.entries()) {
      if (segment === null || number === this.#head || segment.live >= least) continue;
      least = segment.live;
      emptiest = number;
    }
    if (emptiest >= 0) this.#evacuate(emptiest);
  }

  #evacuate(number: number): void {
    const { words, end } = this.#segments[number]!;
    for (let at = 0; at < end >> 2; at += words[at] >> 2) {
      const length = words[at];
      const owner = words[at + 1];
      if (owner === 0) continue;
      if (!this.#fits(length)) this.#open(length);
      const address = this.#cut(length, owner);
      copyWords(words, at, length >> 2, this.wordsAt(address), offsetOf(address) >> 2);
      this.#onMove(owner, address);
    }
    this.#live -= this.#segments[number]!.live;
    this.#segments[number]!.live = 0;
    this.#drop(number);
  }
}

/** Where a piece begins in its memory, in bytes. */
export function offsetOf(address: number): number {
  return (address << unitShift) & (segmentBytes - 1);
}

function rounded(bytes: number): number {
  return (bytes + unitBytes - 1) & -unitBytes;
}

function copyWords(
  from: Int32Array,
  start: number,
  count: number,
  into: Int32Array,
  at: number,
): void {
  if (count > loopWords) into.set(from.subarray(start, start + count), at);
  else for (let i = 0; i < count; i += 1) into[at + i] = from[start + i];
}
