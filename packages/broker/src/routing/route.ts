/**
 * All that the broker knows of one topic, resolved once: its checked name and who wants its
 * messages. Right as long as its generation is the router's; else the router has to look at it.
 */
import type { AckLevel } from '../settings/ack-level.ts';
import { placesOf } from './filter-changes.ts';
import type { PlainQoS } from './interest.ts';
import { isReserved } from './reserved-topic.ts';
import type { SharedGroup } from './shared-group.ts';
import type { Subscription } from './subscription.ts';

/** Bytes of a route without its topic and lists, and of each topic level, about. */
const plainBytes = 450;
const levelBytes = 8;
/** The topic's bytes, and its characters. */
const copies = 2;

export class Route {
  readonly topic: string;
  readonly topicBytes: Uint8Array;
  readonly hash: number;
  /** Topic levels. */
  readonly levels: number;
  /** It is the broker's own: clients do not publish to it. */
  readonly isReserved: boolean;
  /** What an acknowledgement promises on this topic; null: what it does on the listener. */
  readonly ackLevel: AckLevel | null;
  /** Where the router counts changes that concern the topic. */
  readonly places: readonly number[];
  /** What it had counted there when the lists below were made; -1 before. */
  changes: number;
  /** Router generation in which they were last known to be right; -1 before. */
  generation: number;
  /** One for each session that wants the messages; may be the list of the one filter that matches. */
  subscriptions: readonly Subscription[];
  groups: readonly SharedGroup[];
  /** Highest QoS with which every receiver takes messages as they come; -1: none. */
  plainQoS: PlainQoS;
  /** Of the lists, as far as they are the route's own. */
  listBytes: number;

  constructor(
    topic: string,
    topicBytes: Uint8Array,
    hash: number,
    ackLevel: AckLevel | null = null,
  ) {
    this.topic = topic;
    this.topicBytes = topicBytes;
    this.hash = hash;
    this.places = placesOf(topic);
    this.levels = this.places.length - 2;
    this.isReserved = isReserved(topic);
    this.ackLevel = ackLevel;
    this.changes = -1;
    this.generation = -1;
    this.subscriptions = [];
    this.groups = [];
    this.plainQoS = -1;
    this.listBytes = 0;
  }

  /** Memory that it takes, about. */
  get bytes(): number {
    const { topicBytes, levels, listBytes } = this;
    return plainBytes + copies * topicBytes.length + levelBytes * levels + listBytes;
  }

  /** Whether this is the route of the topic at `bytes[start..end)`. */
  isOf(bytes: Uint8Array, start: number, end: number): boolean {
    const own = this.topicBytes;
    if (own.length !== end - start) return false;
    // From the end: topics of one publisher tend to differ there.
    for (let i = end - 1, j = own.length - 1; j >= 0; i -= 1, j -= 1) {
      if (bytes[i] !== own[j]) return false;
    }
    return true;
  }
}
