/**
 * The subscribers of the topic that was matched last. A fleet has far more topics than filters, so
 * the next topic often has the same subscribers. Its route then shares their lists.
 */
import type { FilterTree } from '@godwit/protocol';
import { interestOf, type PlainQoS, type Subscribers } from './interest.ts';
import { joinSubscriptions } from './join-subscriptions.ts';
import type { SharedGroup } from './shared-group.ts';
import type { Subscription } from './subscription.ts';

/** Filters that are not in the router's tree. */
export interface OtherFilters {
  match(topic: string, out: Subscribers[]): void;
}

const none: readonly never[] = [];
/** Estimated memory of a merged subscription. */
const mergedBytes = 250;

export class TopicMatch {
  /** The matching subscriptions, merged per receiver. */
  subscriptions: readonly Subscription[] = none;
  groups: readonly SharedGroup[] = none;
  /** The highest QoS that the subscribers allow on the fast lane; -1 for none. */
  plainQoS: PlainQoS = 2;
  /** Memory of the lists that do not belong to an `Interest`. */
  listBytes = 0;
  readonly #filters: FilterTree<Subscribers>;
  /** The interests from which the lists were built. */
  #interests: Subscribers[] = [];
  /** Empty between matches. It takes turns with `#interests`, so that a match allocates nothing. */
  #spare: Subscribers[] = [];
  /** The lists are exactly those of the tree's last match, and no subscription has changed since. */
  #isOfTree = false;

  constructor(filters: FilterTree<Subscribers>) {
    this.#filters = filters;
  }

  /** Sets the public fields to the subscribers of `topic`. */
  find(topic: string, otherFilters: OtherFilters | null): void {
    if (otherFilters === null && this.#isOfTree && this.#filters.matchesLikeLast(topic)) return;
    const found = this.#spare;
    this.#filters.match(topic, found);
    otherFilters?.match(topic, found);
    this.#isOfTree = otherFilters === null;
    if (!areSame(found, this.#interests)) {
      this.#spare = this.#interests;
      this.#interests = found;
      this.#buildLists();
    }
    empty(this.#spare);
  }

  /** Forgets the last match. The router calls this after each change of a subscription. */
  clear(): void {
    this.#isOfTree = false;
    empty(this.#interests);
    this.#buildLists();
  }

  #buildLists(): void {
    const interests = this.#interests.map(interestOf);
    this.plainQoS = 2;
    this.groups = none;
    for (const { plainQoS, groups } of interests) {
      if (plainQoS < this.plainQoS) this.plainQoS = plainQoS;
      if (groups !== null) this.groups = [...this.groups, ...groups.values()];
    }
    this.listBytes = 8 * this.groups.length;
    if (interests.length === 1) this.subscriptions = interests[0].members;
    else if (interests.length === 0) this.subscriptions = none;
    else {
      // A receiver has one subscription per filter, so overlaps need several filters.
      const lists = interests.map(({ members }) => members);
      const count = lists.reduce((sum, { length }) => sum + length, 0);
      const merged = joinSubscriptions(lists);
      this.subscriptions = merged;
      this.listBytes += 8 * merged.length + mergedBytes * (count - merged.length);
    }
  }
}

function areSame(one: readonly Subscribers[], other: readonly Subscribers[]): boolean {
  return one.length === other.length && one.every((interest, at) => interest === other[at]);
}

/** Empties a list but keeps its memory, which setting the length to 0 would free. */
function empty(list: Subscribers[]): void {
  while (list.length > 0) list.pop();
}
