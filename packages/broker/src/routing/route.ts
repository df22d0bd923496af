/**
 * A resolved topic: its validated name and its subscribers. A route is current while its generation
 * equals the router's; otherwise it needs `Router.refresh`.
 */

import type { AckLevel } from '../settings/ack-level.ts';
import { placesOf } from './filter-changes.ts';
import type { PlainQoS } from './interest.ts';
import type { SharedGroup } from './shared-group.ts';
import type { Step } from './steps.ts';
import type { Subscription } from './subscription.ts';
import { hasControlCharacter } from './topic-text.ts';

/** Estimated bytes of a route without its topic and lists, and of each topic level. */
const plainBytes = 450;
const levelBytes = 8;
/** A route holds its topic twice: as bytes and as a string. */
const copies = 2;

const none: readonly never[] = [];

export class Route {
  readonly topic: string;
  readonly topicBytes: Uint8Array;
  readonly hash: number;
  /** The number of topic levels. */
  readonly levels: number;
  /** Only the broker may publish to this topic. */
  isReserved: boolean;
  /** The topic has a control character, so its messages never take the fast lane. */
  readonly hasControl: boolean;
  /** The steps that the topic's messages pass. With any, they never take the fast lane. */
  steps: readonly Step[];
  /** One of the steps stores something after each message. */
  hasAfterStep: boolean;
  /** The topic's acknowledgement level; null if the listener's level applies. */
  readonly ackLevel: AckLevel | null;
  /** The counters in `FilterChanges` that concern this topic. */
  readonly places: readonly number[];
  /** The sum of the topic's change counters when the subscribers were resolved; -1: not yet. */
  changes: number;
  /** The router's generation at the last refresh; -1: not refreshed yet. */
  generation: number;
  /** The matching subscriptions, merged per receiver. May be the array of a single `Interest`. */
  subscriptions: readonly Subscription[];
  groups: readonly SharedGroup[];
  /** The highest QoS that may use the fast lane; -1 for none. */
  plainQoS: PlainQoS;
  /** Memory of the subscriber lists that this route does not share. */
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
    this.isReserved = false;
    this.hasControl = hasControlCharacter(topic);
    this.steps = none;
    this.hasAfterStep = false;
    this.ackLevel = ackLevel;
    this.changes = -1;
    this.generation = -1;
    this.subscriptions = none;
    this.groups = none;
    this.plainQoS = -1;
    this.listBytes = 0;
  }

  /** The route's estimated memory. */
  get bytes(): number {
    const { topicBytes, levels, listBytes } = this;
    return plainBytes + copies * topicBytes.length + levelBytes * levels + listBytes;
  }

  /** A route of the same topic that leads to nobody. */
  withoutSubscribers(): Route {
    const route = new Route(this.topic, this.topicBytes, this.hash, this.ackLevel);
    route.generation = this.generation;
    route.isReserved = this.isReserved;
    route.steps = this.steps;
    route.hasAfterStep = this.hasAfterStep;
    return route;
  }

  /** Whether this is the route of the topic at `bytes[start..end)`. */
  isOf(bytes: Uint8Array, start: number, end: number): boolean {
    const own = this.topicBytes;
    if (own.length !== end - start) return false;
    // Compare from the end, where the topics of one publisher tend to differ.
    for (let i = end - 1, j = own.length - 1; j >= 0; i -= 1, j -= 1) {
      if (bytes[i] !== own[j]) return false;
    }
    return true;
  }
}
