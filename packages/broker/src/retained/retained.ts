/**
 * The retained messages: at most one per topic, found by filter, bounded in number and bytes. Small
 * ones are no objects but bytes in a table, so that a million of them is no work for the garbage
 * collector; whoever asks gets a copy. Large ones, which are few, are given out as they are.
 */
import { decodeUtf8 } from '@godwit/protocol';
import type { Clock } from '@godwit/runtime';
import { KeepRoom } from '../message/keep-room.ts';
import { Message } from '../message/message.ts';
import { sharedPayloadBytes } from '../message/shared-block.ts';
import type { Metrics } from '../metrics/metrics.ts';
import type { Limits } from '../settings/limits.ts';
import { RetainedAccounts, uncounted } from './retained-accounts.ts';
import { RetainedRecords } from './retained-record.ts';
import { root, TopicNodes } from './topic-nodes.ts';
import { TopicWalk } from './topic-walk.ts';

/** What a node holds. */
const small = 1;
const large = 2;
/** From this size on: so a payload that is written without a copy has one place in memory. */
const largeBytes = sharedPayloadBytes;
/** Copies that are kept share blocks of this size, which one alone may hold. */
const blockBytes = 1024;
/** Passing messages that are left for the next walks. */
const passingMax = 16;
const textBytes = 256;
const encoder = new TextEncoder();

/** What stands right below some place in the tree of topics. */
export interface RetainedBelow {
  /** Its text alone, which may be empty. */
  readonly name: string;
  /** Of the topic that ends here. */
  readonly message: Message | undefined;
  /** Topics further down that have one, counted to 1,000. */
  readonly below: number;
}

export class Retained {
  readonly #nodes: TopicNodes;
  readonly #records: RetainedRecords;
  /** By node. */
  readonly #large: Map<number, Message>;
  /** For copies that are kept. */
  readonly #room: KeepRoom;
  /** Each walk gives out one message again and again; these are for the next ones. */
  readonly #passing: Message[];
  /** For what is kept at once. */
  readonly #single: Message;
  /** For short topics that are looked for. */
  readonly #text: Uint8Array;
  readonly accounts: RetainedAccounts;
  readonly #limits: Limits;
  readonly #metrics: Metrics;

  /** @param hashSeed random, so that no client can choose topics that collide */
  constructor(limits: Limits, metrics: Metrics, hashSeed: number) {
    this.#nodes = new TopicNodes(hashSeed);
    this.#records = new RetainedRecords(this.#nodes.table);
    this.#large = new Map();
    this.#room = new KeepRoom();
    this.#room.left = blockBytes;
    this.#passing = [];
    this.#single = new Message('passing', this.#room);
    this.#text = new Uint8Array(textBytes);
    this.accounts = new RetainedAccounts(hashSeed);
    this.#limits = limits;
    this.#metrics = metrics;
  }

  /** Whether the bounds allow {@link put} of `message`; counts when they do not. */
  admits(message: Message): boolean {
    return message.payloadSize === 0 || this.#hasRoomFor(message, this.#nodeOf(message));
  }

  /**
   * Stores `message`, replacing what its topic had; an empty payload only removes that.
   * [MQTT-3.3.1-5] [MQTT-3.3.1-6] [MQTT-3.3.1-7]
   * @param atSeconds wall time; 0 where it is not known
   * @returns false when a bound does not allow it; what the topic had is then left
   */
  put(message: Message, atSeconds: number = 0): boolean {
    return this.#put(message, atSeconds, message.account);
  }

  /** Takes over a stored message. It counts against its publisher's quota, but may exceed it. */
  restore(message: Message): void {
    this.#put(message, 0, uncounted);
  }

  /** @param account the account whose quota must have room */
  #put(message: Message, atSeconds: number, account: number): boolean {
    const found = this.#nodeOf(message);
    if (message.payloadSize === 0) {
      this.#remove(found);
      return true;
    }
    if (!this.#hasRoomFor(message, found, account)) return false;
    const { bytes, topicStart, topicEnd, size } = message;
    const nodes = this.#nodes;
    const node = found === root ? nodes.reach(bytes, topicStart, topicEnd) : found;
    const before = nodes.held(node);
    if (before !== 0) this.#discount(node);
    this.#metrics.retainedMessages += 1;
    this.#metrics.retainedBytes += size;
    this.accounts.add(message.account, 1, size);
    if (size < largeBytes) {
      this.#records.write(node, message, atSeconds);
      if (before === large) this.#large.delete(node);
    } else {
      const kept = message.kept();
      kept.retainedAtSeconds = atSeconds;
      this.#large.set(node, kept);
      if (before === small) nodes.table.strip(node);
    }
    nodes.hold(node, size < largeBytes ? small : large);
    return true;
  }

  /** The message of a topic. */
  get(topic: string): Message | undefined {
    return this.#keptAt(this.#find(topic));
  }

  /**
   * The levels right below `path`, the newest first, `limit` of them after the first `offset`;
   * expired messages are still there.
   * @param path null: the topmost ones
   */
  levels(path: string | null, offset: number, limit: number): readonly RetainedBelow[] {
    const nodes = this.#nodes;
    const { table } = nodes;
    const parent = path === null ? root : this.#find(path);
    const found: RetainedBelow[] = [];
    if (parent === root && path !== null) return found;
    let node = nodes.first(parent);
    for (let seen = 0; node !== root && found.length < limit; seen += 1) {
      if (seen >= offset) {
        table.open(node);
        const start = table.start + table.keyStart;
        const name = decodeUtf8(table.bytes, start, start + table.keyLength);
        const message = this.#keptAt(node);
        found.push({ name, message, below: nodes.countBelow(node) });
      }
      node = nodes.next(node);
    }
    return found;
  }

  /**
   * The messages of all topics that `filter` (without `$share`) matches, found as they are asked
   * for, each valid until the next is; expired ones are removed instead. [MQTT-3.3.2-5] A walk not
   * run to its end is to be closed. It answers null where it has found nothing for long.
   */
  *match(filter: string, clock: Clock): Generator<Message | null, void, undefined> {
    const passing = this.#passing.pop() ?? new Message('passing', this.#room);
    const hasWildcard = filter.includes('+') || filter.includes('#');
    const walk = hasWildcard ? new TopicWalk(this.#nodes, filter) : null;
    try {
      if (walk === null) {
        const message = this.#currentAt(this.#find(filter), passing, clock);
        if (message !== undefined) yield message;
        return;
      }
      for (;;) {
        if (walk.advance()) {
          const message = this.#currentAt(walk.node, passing, clock);
          if (message !== undefined) yield message;
        } else if (walk.node === root) return;
        else yield null;
      }
    } finally {
      walk?.close();
      if (this.#passing.length < passingMax) this.#passing.push(passing);
    }
  }

  #hasRoomFor(message: Message, node: number, account: number = message.account): boolean {
    const { retainedMessages, retainedBytes } = this.#metrics;
    const { retainedMessagesMax, retainedBytesMax } = this.#limits;
    const isNew = this.#nodes.held(node) === 0;
    const growth = message.size - this.#sizeAt(node);
    const messagesLeft = retainedMessagesMax - retainedMessages;
    const bytesLeft = retainedBytesMax - retainedBytes;
    const isWithin =
      (isNew
        ? messagesLeft > 0 && this.accounts.mayAdd(account, messagesLeft)
        : messagesLeft >= 0) &&
      growth <= bytesLeft &&
      (growth <= 0 || this.accounts.mayGrow(account, bytesLeft)) &&
      this.#nodes.table.hasRoom;
    if (!isWithin) this.#metrics.retainedRefused += 1;
    return isWithin;
  }

  #nodeOf({ bytes, topicStart, topicEnd }: Message): number {
    return this.#nodes.find(bytes, topicStart, topicEnd);
  }

  #find(topic: string): number {
    let bytes = this.#text;
    let end = 0;
    for (; end < topic.length && end < bytes.length; end += 1) {
      const character = topic.charCodeAt(end);
      if (character > 127) break;
      bytes[end] = character;
    }
    if (end < topic.length) {
      if (!topic.isWellFormed()) return root;
      bytes = encoder.encode(topic);
      end = bytes.length;
    }
    return this.#nodes.find(bytes, 0, end);
  }

  /** @param passing becomes the message if that is small */
  #messageAt(node: number, passing: Message): Message | undefined {
    if (this.#nodes.held(node) !== small) return this.#large.get(node);
    this.#records.read(node, passing);
    return passing;
  }

  /** As {@link #messageAt}; one that has expired is removed instead. */
  #currentAt(node: number, passing: Message, clock: Clock): Message | undefined {
    const message = this.#messageAt(node, passing);
    if (!message?.isExpired(clock.wallMs())) return message;
    this.#remove(node);
    this.#metrics.messagesDroppedExpired += 1;
    return undefined;
  }

  #keptAt(node: number): Message | undefined {
    return this.#messageAt(node, this.#single)?.kept();
  }

  #sizeAt(node: number): number {
    const held = this.#nodes.held(node);
    if (held === 0) return 0;
    return held === small ? this.#records.size(node) : this.#large.get(node)!.size;
  }

  /** The node's message is about to go. */
  #discount(node: number): void {
    const size = this.#sizeAt(node);
    const isSmall = this.#nodes.held(node) === small;
    const account = isSmall ? this.#records.account(node) : this.#large.get(node)!.account;
    this.#metrics.retainedMessages -= 1;
    this.#metrics.retainedBytes -= size;
    this.accounts.add(account, -1, -size);
  }

  #remove(node: number): void {
    const held = this.#nodes.held(node);
    if (held === 0) return;
    this.#discount(node);
    if (held === large) this.#large.delete(node);
    else this.#nodes.table.strip(node);
    this.#nodes.release(node);
  }
}
