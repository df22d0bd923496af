/**
 * What one connection is about to send: bytes are appended all through a tick and leave in one
 * write at its end. While a write is pending the next one fills. Knows bytes only, no packets.
 */
import { copyBytes } from '@godwit/protocol';
import type { ByteStream } from '@godwit/transport';
import type { SharedBlock } from '../message/shared-block.ts';
import type { Metrics } from '../metrics/metrics.ts';
import type { Limits } from '../settings/limits.ts';
import type { Flusher } from './flusher.ts';
import type { OutboundBudget } from './outbound-budget.ts';
import { largeSlabBytes, newBlock, type SlabPool, smallSlabBytes } from './slab-pool.ts';

export interface OutboxContext {
  readonly slabs: SlabPool;
  readonly flusher: Flusher;
  readonly metrics: Metrics;
  readonly limits: Limits;
  readonly outbound: OutboundBudget;
}

const none = new Uint8Array(0);
/** Written at once: the client's progress shows in steps of this size. */
const writtenBytesMax = 262_144;

/** Told when an outbox is over its budget, and when it has room again. */
export interface OutboxOwner {
  /** Sees what is written; null: nobody does. */
  readonly tap: { sent(bytes: Uint8Array): void } | null;
  onOutboxFull(): void;
  onOutboxDrained(): void;
}

/** A part of what is to be written, and what to give back after it. */
interface Block {
  readonly bytes: Uint8Array;
  /** Null: not ours. */
  readonly slab: Uint8Array | null;
  readonly shared: SharedBlock | null;
  /** Of the budget; a shared block sees to that itself. */
  readonly ownBytes: number;
}

/**
 * Until the owner has no more to say, then until all of that is written, to a peer that may go on or
 * has said goodbye; and after that.
 */
const Phase = { open: 0, ending: 1, endingAlone: 2, ended: 3, closed: 4 } as const;

export class Outbox {
  /** The block being filled; write at what {@link claim} returned. */
  bytes: Uint8Array;
  /** Bytes appended and not yet taken by the operating system. */
  queuedBytes: number;
  /** Of all that was appended, what the operating system has taken. */
  takenBytes: number;
  /** `queuedBytes` is above the budget: send nothing that can wait or be dropped. */
  isFull: boolean;
  readonly #stream: ByteStream;
  readonly #context: OutboxContext;
  readonly #owner: OutboxOwner;
  /** Of {@link bytes}, what is filled. */
  #length: number;
  /** It is to be flushed, or will be after the writes under way. */
  #isDirty: boolean;
  #phase: (typeof Phase)[keyof typeof Phase];
  /** Filled before `bytes`; null when there are none, as mostly. */
  #blocks: Block[] | null;
  /** Writes under way. */
  #writing: number;

  constructor(context: OutboxContext, stream: ByteStream, owner: OutboxOwner) {
    this.bytes = none;
    this.queuedBytes = 0;
    this.takenBytes = 0;
    this.isFull = false;
    this.#stream = stream;
    this.#context = context;
    this.#owner = owner;
    this.#length = 0;
    this.#isDirty = false;
    this.#phase = Phase.open;
    this.#blocks = null;
    this.#writing = 0;
  }

  /**
   * What is sent regardless of the budget has reached twice of it: a client that takes no answers
   * is to be asked for nothing more.
   */
  get isOverrun(): boolean {
    return this.queuedBytes > 2 * this.#context.limits.outboundBytesMax;
  }

  /** Whether `size` bytes more leave the connection within its budget. */
  hasRoomFor(size: number): boolean {
    return !this.isFull && this.queuedBytes + size <= this.#context.outbound.bytesMax;
  }

  /** Makes room for `size` bytes at once in {@link bytes} and returns the offset to write them at. */
  claim(size: number): number {
    let at = this.#length;
    if (at + size > this.bytes.length) {
      this.#makeRoom(size);
      at = this.#length;
    }
    this.#length = at + size;
    this.#grew(size);
    return at;
  }

  /** Appends a copy of `from[start..end)`. */
  append(from: Uint8Array, start: number, end: number): void {
    const rest = this.bytes.length - this.#length;
    let split = start;
    if (rest > 0 && rest < end - start && this.bytes.length === largeSlabBytes) {
      // What a slow client has waiting would else take a quarter more memory than it counts for.
      split += rest;
      copyBytes(from, start, split, this.bytes, this.claim(rest));
    }
    const at = this.claim(end - split);
    copyBytes(from, split, end, this.bytes, at);
  }

  /** Appends the bytes of `block` without copying them: nobody may change them any more. */
  appendShared(block: SharedBlock): void {
    if (this.#length > 0) this.#closeBlock();
    block.hold(this.#context.outbound);
    this.#addBlock(block.bytes, null, block);
    this.#grew(block.bytes.length);
  }

  /** Hands everything to the stream, unless a write is under way: its end calls this again. */
  flush(): void {
    if (this.#writing > 0 || this.#phase === Phase.closed) return;
    this.#isDirty = false;
    if (this.#blocks === null) {
      if (this.#length === 0) return;
      this.#writing = 1;
      this.#write(this.#takeBlock());
      return;
    }
    if (this.#length > 0) this.#closeBlock();
    const blocks = this.#nextBlocks(this.#blocks);
    // All of them from the start: the first may be taken over before the next is written.
    this.#writing = blocks.length;
    this.#stream.cork();
    for (const block of blocks) this.#write(block);
    this.#stream.uncork();
  }

  /**
   * Sends what was appended, then ends the stream. Nothing may be appended any more.
   * @param isPeerDone as of {@link ByteStream.end}
   */
  end(isPeerDone: boolean): void {
    this.#phase = isPeerDone ? Phase.endingAlone : Phase.ending;
    this.flush();
    this.#endIfWritten();
  }

  /** Forgets what was not handed to the stream; nothing is sent from here on. */
  close(): void {
    this.#phase = Phase.closed;
    if (this.bytes !== none) this.#context.slabs.give(this.bytes);
    for (const block of this.#blocks ?? []) this.#giveBack(block);
    this.bytes = none;
    this.#length = 0;
    this.#blocks = null;
  }

  #grew(size: number): void {
    this.queuedBytes += size;
    if (this.queuedBytes > this.#context.outbound.bytesMax && !this.isFull) {
      this.isFull = true;
      this.#owner.onOutboxFull();
    }
    if (!this.#isDirty) {
      this.#isDirty = true;
      if (this.#writing === 0) this.#context.flusher.add(this);
    }
  }

  #makeRoom(size: number): void {
    const { slabs } = this.#context;
    if (this.#length === 0 && this.bytes === none) {
      if (size <= smallSlabBytes) {
        this.bytes = slabs.takeSmall();
        return;
      }
    } else if (this.bytes.length === smallSlabBytes && this.#length + size <= largeSlabBytes) {
      const small = this.bytes;
      this.bytes = slabs.takeLarge();
      this.bytes.set(small.subarray(0, this.#length));
      slabs.give(small);
      return;
    } else if (this.#length > 0) this.#closeBlock();
    else slabs.give(this.bytes);
    this.bytes = size <= largeSlabBytes ? slabs.takeLarge() : newBlock(size);
  }

  /** What is filled of {@link bytes}, which is empty after that. */
  #takeBlock(): Block {
    const slab = this.bytes;
    const ownBytes = this.#length;
    this.bytes = none;
    this.#length = 0;
    this.#context.outbound.add(ownBytes);
    return { bytes: slab.subarray(0, ownBytes), slab, shared: null, ownBytes };
  }

  #closeBlock(): void {
    const { bytes, slab } = this.#takeBlock();
    this.#addBlock(bytes, slab, null);
  }

  /** A large block becomes several, with the last of which it is given back. */
  #addBlock(bytes: Uint8Array, slab: Uint8Array | null, shared: SharedBlock | null): void {
    this.#blocks ??= [];
    let at = 0;
    for (; bytes.length - at > writtenBytesMax; at += writtenBytesMax) {
      const part = bytes.subarray(at, at + writtenBytesMax);
      const ownBytes = slab === null ? 0 : writtenBytesMax;
      this.#blocks.push({ bytes: part, slab: null, shared: null, ownBytes });
    }
    const rest = at === 0 ? bytes : bytes.subarray(at);
    this.#blocks.push({ bytes: rest, slab, shared, ownBytes: slab === null ? 0 : rest.length });
  }

  /** Takes what is to be written next from `blocks`, which are {@link #blocks}. */
  #nextBlocks(blocks: Block[]): Block[] {
    let count = 0;
    for (let size = 0; count < blocks.length && size < writtenBytesMax; count += 1) {
      size += blocks[count].bytes.length;
    }
    if (count === blocks.length) {
      this.#blocks = null;
      return blocks;
    }
    this.#isDirty = true;
    return blocks.splice(0, count);
  }

  #write(block: Block): void {
    const { bytes } = block;
    this.#context.metrics.bytesSent += bytes.length;
    this.#owner.tap?.sent(bytes);
    // Made for each write: kept, it would be a tenth of what an idle client costs.
    this.#stream.write(bytes, () => this.#written(block));
  }

  #written(block: Block): void {
    const { length } = block.bytes;
    this.queuedBytes -= length;
    this.takenBytes += length;
    this.#giveBack(block);
    this.#writing -= 1;
    if (this.#phase === Phase.closed || this.#writing > 0) return;
    if (this.#isDirty) this.flush();
    this.#endIfWritten();
    if (this.isFull && this.queuedBytes <= this.#context.outbound.bytesMax / 2) {
      this.isFull = false;
      this.#owner.onOutboxDrained();
    }
  }

  #giveBack({ slab, shared, ownBytes }: Block): void {
    const { outbound, slabs } = this.#context;
    outbound.remove(ownBytes);
    if (slab !== null) slabs.give(slab);
    shared?.release(outbound);
  }

  #endIfWritten(): void {
    const isPeerDone = this.#phase === Phase.endingAlone;
    if ((this.#phase !== Phase.ending && !isPeerDone) || this.#writing > 0) return;
    this.#phase = Phase.ended;
    this.#stream.end(isPeerDone);
  }
}
