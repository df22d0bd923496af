/**
 * The filters of peers that have many, kept only as hashes. A fleet's filters have few shapes: the
 * same wildcards at the same levels. For each shape in use, only one filter can match a topic, so
 * matching builds that filter and looks its hash up.
 */
import { Interest } from '../../routing/interest.ts';
import type { Receiver } from '../../routing/receiver.ts';
import { Subscription } from '../../routing/subscription.ts';
import { FilterHashes } from './filter-hashes.ts';

/** Upper bound on the shapes with wildcards, since each costs a lookup for every new topic. */
const shapesMax = 16;
/** A value in the table has the peer's number from this bit on, then the shape, then the QoS. */
const peerShift = 8;

interface Shape {
  /** A filter with empty levels in place of all that are no wildcard. */
  readonly pattern: string;
  readonly levels: readonly string[];
  filters: number;
}

interface PeerFilters {
  readonly number: number;
  /** Stands for all of the peer's filters with QoS 0, and for all with QoS 1. */
  readonly interests: readonly Interest[];
  filters: number;
}

export class HashedFilters {
  readonly #seed: number;
  #table: FilterHashes | null = null;
  /** By number. Shape 0 has no wildcard. A shape without filters may be replaced. */
  readonly #shapes: Shape[] = [{ pattern: '', levels: [], filters: 0 }];
  readonly #peers = new Map<Receiver, PeerFilters>();
  readonly #byNumber: (PeerFilters | undefined)[] = [undefined];
  /** Reused by `match`. */
  readonly #values: number[] = [];

  /** @param seed random, so that no client can choose filters that collide */
  constructor(seed: number) {
    this.#seed = seed;
  }

  get bytes(): number {
    return this.#table?.bytes ?? 0;
  }

  countOf(peer: Receiver): number {
    return this.#peers.get(peer)?.filters ?? 0;
  }

  /** Adds a filter that the peer lacks. @returns false if there are too many shapes for it */
  add(peer: Receiver, filter: string, qos: 0 | 1): boolean {
    const shape = this.#shapeOf(filter);
    if (shape < 0) return false;
    const own = this.#peers.get(peer) ?? this.#addPeer(peer);
    this.#table ??= new FilterHashes(this.#seed);
    this.#table.add(filter, (own.number << peerShift) | (shape << 1) | qos);
    this.#shapes[shape].filters += 1;
    own.filters += 1;
    return true;
  }

  /** Forgets a filter of another home. @returns false if that home did not have it */
  remove(peer: Receiver, filter: string): boolean {
    const own = this.#peers.get(peer);
    const value = own && this.#table!.remove(filter, one => one >> peerShift === own.number);
    if (!value) return false;
    this.#shapes[shapeIn(value)].filters -= 1;
    own.filters -= 1;
    return true;
  }

  /** @returns whether the peer had any filter */
  clear(peer: Receiver): boolean {
    const own = this.#peers.get(peer);
    if (own === undefined) return false;
    this.#table!.removeAll(value => {
      if (value >> peerShift !== own.number) return false;
      this.#shapes[shapeIn(value)].filters -= 1;
      return true;
    });
    this.#peers.delete(peer);
    this.#byNumber[own.number] = undefined;
    if (this.#peers.size === 0) this.#table = null;
    return own.filters > 0;
  }

  /** Appends the interests of the peers that have a filter for a valid topic name. */
  match(topic: string, out: Interest[]): void {
    const table = this.#table;
    if (table === null) return;
    const values = this.#values;
    let levels: string[] | undefined;
    for (const shape of this.#shapes) {
      if (shape.filters === 0) continue;
      if (shape.pattern !== '') levels ??= topic.split('/');
      const filter = shape.pattern === '' ? topic : filterFor(shape.levels, levels!);
      if (filter !== null) table.find(filter, values);
    }
    while (values.length > 0) {
      const value = values.pop()!;
      const interest = this.#byNumber[value >> peerShift]!.interests[value & 1];
      if (!out.includes(interest)) out.push(interest);
    }
  }

  #addPeer(peer: Receiver): PeerFilters {
    const free = this.#byNumber.indexOf(undefined, 1);
    const interests = ([0, 1] as const).map(qos => {
      const interest = new Interest();
      const options = { qos, noLocal: false, retainAsPublished: true, identifier: 0 };
      interest.add(new Subscription(peer, '#', options, null), null);
      return interest;
    });
    const own = { number: free < 0 ? this.#byNumber.length : free, interests, filters: 0 };
    this.#byNumber[own.number] = own;
    this.#peers.set(peer, own);
    return own;
  }

  /** Returns the number of the filter's shape; -1 if the shape is new and there is no room. */
  #shapeOf(filter: string): number {
    if (!/[+#]/.test(filter)) return 0;
    const shapes = this.#shapes;
    const pattern = filter.replace(/[^/+#]+/g, '');
    const known = shapes.findIndex(shape => shape.pattern === pattern);
    if (known >= 0) return known;
    const unused = shapes.findIndex(({ filters }, at) => at > 0 && filters === 0);
    const number = unused < 0 ? shapes.length : unused;
    if (number > shapesMax) return -1;
    shapes[number] = { pattern, levels: pattern.split('/'), filters: 0 };
    return number;
  }
}

function shapeIn(value: number): number {
  return (value & ((1 << peerShift) - 1)) >> 1;
}

/** The only filter of this shape that matches the topic; null if none does. */
function filterFor(shape: readonly string[], topic: readonly string[]): string | null {
  const fits =
    shape.at(-1) === '#' ? topic.length >= shape.length - 1 : topic.length === shape.length;
  // A leading wildcard does not match a leading '$'. [MQTT-4.7.2-1]
  if (!fits || (shape[0] !== '' && topic[0].startsWith('$'))) return null;
  return shape.map((wildcard, at) => wildcard || topic[at]).join('/');
}
