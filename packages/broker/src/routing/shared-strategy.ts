/**
 * Strategies that choose the first member to try for a shared message. A strategy considers only
 * ready members; the group handles every fallback. Each group has its own strategy object.
 */
import { BoundedMap } from '@godwit/runtime/internal';
import type { Message } from '../message/message.ts';

import type { Member } from './subscription.ts';

/** How the messages of a shared subscription are spread over its members. */
export const sharedStrategyNames = [
  /** Each member in turn, except those that are behind. */
  'round-robin',
  /** The member with the fewest messages in flight and queued. Equal members take turns. */
  'least-inflight',
  /** All messages of a publisher go to one member while that member is connected. */
  'sticky-client',
  /** All messages of a topic go to one member. If a member leaves, only its topics move. */
  'sticky-topic',
  /** A message waits for the group, and goes to a member when that member is ready for it. */
  'balanced',
] as const;
export type SharedStrategyName = (typeof sharedStrategyNames)[number];

/** A shared group as its strategy sees it. */
export interface GroupState {
  readonly members: readonly Member[];
  /** Hash of each member's client identifier. */
  readonly hashes: readonly number[];
  /** Index of the member that got the last message. */
  readonly turn: number;
  /** Counts how often a member has joined or left. */
  readonly changes: number;
}

/** The part of a message that a strategy may look at. */
export type Sender = Pick<Message, 'publisher'> & Partial<Pick<Message, 'qos'>>;

export interface SharedStrategy {
  /** The index of a ready member of `group`; -1 if none is ready. */
  choose(group: GroupState, message: Sender, topicHash: number): number;
}

/**
 * Returns a factory that creates one strategy per group.
 * @param publishersMax the number of publishers that a group remembers with 'sticky-client'
 * @throws RangeError for an unknown name
 */
export function sharedStrategy(
  name: SharedStrategyName,
  publishersMax: number,
): () => SharedStrategy {
  switch (name) {
    case 'round-robin':
      return () => new RoundRobin();
    case 'least-inflight':
      return () => new LeastInflight();
    case 'sticky-client':
      return () => new StickyClient(publishersMax);
    case 'sticky-topic':
      return () => new StickyTopic();
    case 'balanced':
      return () => new Balanced();
    default:
      throw new RangeError(`sharedStrategy: expected one of ${sharedStrategyNames.join(', ')}`);
  }
}

export class RoundRobin implements SharedStrategy {
  choose(group: GroupState): number {
    const { members } = group;
    const count = members.length;
    let at = group.turn;
    let firstBehind = -1;
    for (let seen = 0; seen < count; seen += 1) {
      at = at + 1 < count ? at + 1 : 0;
      const { receiver } = members[at];
      if (!receiver.isReady) continue;
      if (!receiver.isBehind) return at;
      if (firstBehind < 0) firstBehind = at;
    }
    return firstBehind;
  }
}

export class LeastInflight implements SharedStrategy {
  choose(group: GroupState): number {
    const { members } = group;
    const count = members.length;
    let at = group.turn;
    let best = -1;
    let least = Number.POSITIVE_INFINITY;
    for (let seen = 0; seen < count; seen += 1) {
      at = at + 1 < count ? at + 1 : 0;
      const { receiver } = members[at];
      const { load } = receiver;
      if (load >= least || !receiver.isReady) continue;
      if (load === 0) return at;
      best = at;
      least = load;
    }
    return best;
  }
}

/** Chooses for the messages that the group's backlog on this home leaves alone, or if it has none. */
export class Balanced extends LeastInflight {
  override choose(group: GroupState, message?: Sender): number {
    // QoS 0 has no acknowledgements, so it does not use up a member's room.
    if (!message?.qos) return super.choose(group);
    let best = -1;
    let least = Number.POSITIVE_INFINITY;
    for (const { receiver, position } of group.members) {
      if (receiver.load < least && receiver.jobRoom) [best, least] = [position, receiver.load];
    }
    return best >= 0 ? best : super.choose(group);
  }
}

export class StickyClient implements SharedStrategy {
  /** The member for each publisher's client identifier. The oldest entry is evicted first. */
  readonly #members: Map<string, Member>;

  constructor(publishersMax: number) {
    this.#members = new BoundedMap(publishersMax);
  }

  choose(group: GroupState, message: Sender): number {
    const { publisher } = message;
    const member = this.#members.get(publisher);
    if (member !== undefined && member.position >= 0 && member.receiver.isConnected) {
      // A busy member keeps its publishers, and another member stands in meanwhile.
      return member.receiver.isReady ? member.position : nextReady(group);
    }
    const at = nextReady(group);
    if (at >= 0) this.#members.set(publisher, group.members[at]);
    else this.#members.delete(publisher);
    return at;
  }
}

/** Groups of at least this size cache the chosen member per topic. */
const rememberedFrom = 16;
const topicsRemembered = 256;
const topicMask = topicsRemembered - 1;

/** Rendezvous hashing: picks the member with the highest combined hash of member and topic. */
export class StickyTopic implements SharedStrategy {
  /** The group's change counter when the cache was created. */
  #changes: number;
  /** Heaviest members by topic hash, ready or not; null while the group is small. */
  #heaviest: (Member | null)[] | null;
  readonly #topics: number[];

  constructor() {
    this.#changes = 0;
    this.#heaviest = null;
    this.#topics = [];
  }

  choose(group: GroupState, _: Sender, topicHash: number): number {
    if (group.members.length < rememberedFrom) return heaviest(group, topicHash, true);
    const { position, receiver } = this.#find(group, topicHash);
    return receiver.isReady ? position : heaviest(group, topicHash, true);
  }

  #find(group: GroupState, topicHash: number): Member {
    if (this.#heaviest === null || this.#changes !== group.changes) {
      this.#heaviest = new Array<Member | null>(topicsRemembered).fill(null);
      this.#changes = group.changes;
    }
    const slot = topicHash & topicMask;
    const found = this.#heaviest[slot];
    if (found !== null && this.#topics[slot] === topicHash) return found;
    const member = group.members[heaviest(group, topicHash, false)];
    this.#heaviest[slot] = member;
    this.#topics[slot] = topicHash;
    return member;
  }
}

function heaviest({ members, hashes }: GroupState, topicHash: number, isReady: boolean): number {
  let best = -1;
  let most = -1;
  for (let at = 0; at < members.length; at += 1) {
    const weight = weigh(topicHash, hashes[at]);
    if (weight <= most || (isReady && !members[at].receiver.isReady)) continue;
    best = at;
    most = weight;
  }
  return best;
}

function nextReady({ members, turn }: GroupState): number {
  const count = members.length;
  let at = turn;
  for (let seen = 0; seen < count; seen += 1) {
    at = at + 1 < count ? at + 1 : 0;
    if (members[at].receiver.isReady) return at;
  }
  return -1;
}

/** Mixes two hashes so that each bit of either changes about half of the result's 32. */
function weigh(topicHash: number, memberHash: number): number {
  let weight = Math.imul(topicHash ^ memberHash, 0x9e3779b1);
  weight = Math.imul(weight ^ (weight >>> 15), 0x85ebca6b);
  weight = Math.imul(weight ^ (weight >>> 13), 0xc2b2ae35);
  return (weight ^ (weight >>> 16)) >>> 0;
}
