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
  ackLevel: AckLevel | null;
  /** The router's generation at the last refresh; -1: not refreshed yet. */
  generation: number;
  /** The matching subscriptions, merged per receiver. May be the array of a single `Interest`. */
  subscriptions: readonly Subscription[];
  groups: readonly SharedGroup[];
  /** The highest QoS that may use the fast lane; -1 for none. */
  plainQoS: PlainQoS;
  /** Memory of the subscriber lists that this route keeps alive. Other routes may share them. */
  listBytes: number;
  /** Null until needed if the topic is plain, because many routes serve only one message. */
  #topicBytes: Uint8Array | null;
  #places: readonly number[] | null;

  /** @param plainLevels the result of `plainLevelsOf` for the topic, or 0 */
  constructor(topic: string, hash: number, ackLevel: AckLevel | null = null, plainLevels = 0) {
    const isPlain = plainLevels > 0;
    this.topic = topic;
    this.#topicBytes = isPlain ? null : bytesOf(topic);
    this.hash = hash;
    this.#places = null;
    this.levels = isPlain ? plainLevels : this.places.length - 2;
    this.isReserved = false;
    this.hasControl = !isPlain && hasControlCharacter(topic);
    this.steps = none;
    this.hasAfterStep = false;
    this.ackLevel = ackLevel;
    this.generation = -1;
    this.subscriptions = none;
    this.groups = none;
    this.plainQoS = -1;
    this.listBytes = 0;
  }

  get topicBytes(): Uint8Array {
    this.#topicBytes ??= bytesOf(this.topic);
    return this.#topicBytes;
  }

  /** The places in `FilterChanges` that concern this topic: two more than it has levels. */
  get places(): readonly number[] {
    this.#places ??= placesOf(this.topic);
    return this.#places;
  }

  /** The route's estimated memory. */
  get bytes(): number {
    const { topic, levels, listBytes } = this;
    return (
      plainBytes + copies * (this.#topicBytes ?? topic).length + levelBytes * levels + listBytes
    );
  }

  /** A route of the same topic that leads to nobody. */
  withoutSubscribers(): Route {
    const route = new Route(this.topic, this.hash, this.ackLevel);
    route.generation = this.generation;
    route.isReserved = this.isReserved;
    route.steps = this.steps;
    route.hasAfterStep = this.hasAfterStep;
    return route;
  }

  /** Whether this is the route of the topic at `bytes[start..end)`. */
  isOf(bytes: Uint8Array, start: number, end: number): boolean {
    const own = this.#topicBytes;
    if (own === null) return this.#isOfPlain(bytes, start, end);
    if (own.length !== end - start) return false;
    // Compare from the end, where the topics of one publisher tend to differ.
    for (let i = end - 1, j = own.length - 1; j >= 0; i -= 1, j -= 1) {
      if (bytes[i] !== own[j]) return false;
    }
    return true;
  }

  #isOfPlain(bytes: Uint8Array, start: number, end: number): boolean {
    const { topic } = this;
    if (topic.length !== end - start) return false;
    for (let i = end - 1, j = topic.length - 1; j >= 0; i -= 1, j -= 1) {
      if (bytes[i] !== topic.charCodeAt(j)) return false;
    }
    // The topic repeats, and bytes compare faster than characters.
    this.#topicBytes = bytesOf(topic);
    return true;
  }
}

/** V8 keeps a short array in its heap, which is cheaper than any array from an encoder. */
function bytesOf(topic: string): Uint8Array {
  const bytes = new Uint8Array(Buffer.byteLength(topic));
  if (bytes.length > topic.length) bytes.set(Buffer.from(topic));
  else for (let i = 0; i < bytes.length; i += 1) bytes[i] = topic.charCodeAt(i);
  return bytes;
}
