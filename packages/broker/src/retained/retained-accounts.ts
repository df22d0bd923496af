/**
 * Divides the room of the retained store, which its limits and the memory budget give it, among the
 * publishers. A heavy user cannot take the last free space, so others always find room. Publishers
 * are hashed to small account numbers that fit beside each message. A collision is harmless while
 * both publishers use little.
 */
import { BoundedMap } from '@godwit/runtime/internal';
import {
  type MemoryBudget,
  retainedItemBytes,
  smallBytes,
  smallMessageBytes,
} from '../load/memory-budget.ts';
import type { Metrics } from '../metrics/metrics.ts';
import type { Limits } from '../settings/limits.ts';

/** Why a message cannot be retained: a limit on retained messages, or the memory budget. */
export type Shortage = 'limit' | 'memory';

/** The account of a tenant, which counts the retained messages below its mount point exactly. */
export interface TenantAccount {
  readonly mountPoint: string;
  retainedMessages: number;
  retainedBytes: number;
  hasRoom(gauge: 'retainedMessages' | 'retainedBytes', growth: number): boolean;
}

interface AccountsContext {
  readonly limits: Limits;
  readonly metrics: Metrics;
  readonly memory: MemoryBudget;
}

/** Account without a quota: the embedding program, and messages stored without an account. */
export const uncounted = 0;

const accounts = 1 << 14;
/** An account may use this multiple of the free space: nine tenths of the store if it is alone. */
const timesLeft = 9;
/** One message may take this fraction of the assured bytes that are left, so some always remain. */
const stepFraction = 1 / 64;
/**
 * In a full pool, the retained store may still grow by `MemoryBudget.assuredBytes`. New topics may
 * use only these fractions of that room, so that existing topics can always change.
 */
const assuredParts = { 'existing topic': 1, 'small account': 0.5, 'small level': 0.25 } as const;
/** Upper bound on the evicted topics that are remembered. The oldest is forgotten first. */
const evictedTopicsMax = 10_000;

export class RetainedAccounts {
  readonly #context: AccountsContext;
  /** How much the store has grown since the memory budget last had room for it, in bytes. */
  #borrowedBytes = 0;
  /** The last size of each topic that a lack of memory has removed, by the hash of its name. */
  readonly #evictedBytes = new BoundedMap<number, number>(evictedTopicsMax);
  #hashSeed: number;
  /** Retained messages per account. */
  readonly #messages: Uint32Array;
  readonly #bytes: Float64Array;
  /** Caches the last lookup, because consecutive messages tend to have the same publisher. */
  #name: string;
  #account: number;

  /** @param hashSeed random, so that no client can choose to share another's account */
  constructor(hashSeed: number, context: AccountsContext) {
    this.#context = context;
    this.#hashSeed = hashSeed;
    this.#messages = new Uint32Array(accounts);
    this.#bytes = new Float64Array(accounts);
    this.#name = '';
    this.#account = uncounted;
  }

  /** The hash seed. It is stored, so that a publisher keeps its number over a restart. */
  get seed(): number {
    return this.#hashSeed;
  }

  set seed(seed: number) {
    this.#hashSeed = seed;
    this.#name = '';
    this.#account = uncounted;
  }

  /** The sum of all accounts. */
  get total(): { messages: number; bytes: number } {
    const add = (a: number, b: number): number => a + b;
    return { messages: this.#messages.reduce(add), bytes: this.#bytes.reduce(add) };
  }

  /** The number of the publisher `name`: 1 to 16,383; {@link uncounted} for ''. */
  of(name: string): number {
    if (name === this.#name) return this.#account;
    this.#name = name;
    this.#account = name === '' ? uncounted : 1 + ((this.#hash(name) >>> 0) % (accounts - 1));
    return this.#account;
  }

  /** Adds to an account's usage. Negative numbers subtract. */
  add(account: number, messages: number, bytes: number): void {
    this.#messages[account] += messages;
    this.#bytes[account] += bytes;
  }

  /** Notes growth that {@link shortage} has allowed. Negative numbers give room back. */
  borrow(messages: number, bytes: number): void {
    this.#borrowedBytes = Math.max(0, this.#borrowedBytes + messages * retainedItemBytes + bytes);
  }

  /** Why the account may not add `growth` bytes to a new or an existing topic; null if it may. */
  shortage(account: number, isNew: boolean, growth: number): Shortage | null {
    if (growth <= 0) return null;
    if (!this.#isWithinLimits(account, isNew, growth)) return 'limit';
    return this.#hasMemory(account, isNew, growth) ? null : 'memory';
  }

  /** Whether the bytes that are assured in a full pool have room for this growth. */
  mayBorrow(growth: number, kind: keyof typeof assuredParts): boolean {
    const bytesMax = this.#context.memory.assuredBytes * assuredParts[kind];
    return growth <= (bytesMax - this.#borrowedBytes) * stepFraction;
  }

  /** Remembers that a lack of memory has removed the topic's message of `size` bytes. */
  noteEviction(topic: string, size: number): void {
    this.#evictedBytes.set(this.#hash(topic), size);
  }

  /** Whether an evicted topic may take back its earlier size, and grow like an existing topic. */
  mayReturn(topic: string, account: number, size: number): boolean {
    const earlierSize = this.#evictedBytes.get(this.#hash(topic));
    if (earlierSize === undefined || this.shortage(account, false, size - earlierSize) !== null)
      return false;
    // Other topics may have taken the freed memory, so a return must not go beyond the budget.
    const { memory } = this.#context;
    const borrowable = (memory.assuredBytes - this.#borrowedBytes) / 2;
    return size <= Math.max(0, memory.roomBytes('retained', true)) + borrowable;
  }

  #hash(name: string): number {
    let hash = this.#hashSeed;
    for (let i = 0; i < name.length; i += 1) {
      hash = Math.imul(hash ^ name.charCodeAt(i), 0x01000193);
      hash ^= hash >>> 15;
    }
    return hash;
  }

  #isWithinLimits(account: number, isNew: boolean, growth: number): boolean {
    const { limits, metrics } = this.#context;
    const messagesLeft = limits.retainedMessagesMax - metrics.retainedMessages;
    const bytesLeft = limits.retainedBytesMax - metrics.retainedBytes;
    if (growth > bytesLeft || (isNew && messagesLeft <= 0)) return false;
    if (account === uncounted) return true;
    if (isNew && this.#messages[account] >= timesLeft * messagesLeft) return false;
    return this.#bytes[account] < timesLeft * bytesLeft;
  }

  #hasMemory(account: number, isNew: boolean, growth: number): boolean {
    const { memory } = this.#context;
    const reserve = memory.roomBytes('retained', true);
    if (reserve > 0) this.#borrowedBytes = 0;
    if (growth <= (growth <= smallMessageBytes ? reserve : memory.roomBytes('retained', false)))
      return true;
    const heldBytes = this.#bytes[account] + this.#messages[account] * retainedItemBytes;
    if (isNew && heldBytes > smallBytes) return false;
    return this.mayBorrow(growth, isNew ? 'small account' : 'existing topic');
  }
}
