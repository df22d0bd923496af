/**
 * What one client may do: searches the shared rules with the client's name and attributes, and
 * returns each decision with the rule that made it. Caches answers, since clients repeat topics.
 */

import type { PublishRequest } from '@godwit/broker';
import { parseTopicFilter, type QoS } from '@godwit/protocol';
import { type AclAction, type AclRule, placeholders } from './acl-rule.ts';
import { covers, isTopicFilter, type Levels, overlaps } from './filter-relations.ts';
import type { RuleGroup } from './rule-index.ts';
import type { RuleFilter, Values } from './rule-tree.ts';

export interface AclDecision {
  readonly isAllowed: boolean;
  /** The deciding rule; null if no rule matched, which denies access. */
  readonly rule: AclRule | null;
  /** The highest QoS that is allowed. */
  readonly qosMax: QoS;
}

/** The rules of one list that are about the client. */
type Stage = readonly RuleGroup[];

const unrestricted: AclDecision = { isAllowed: true, rule: null, qosMax: 2 };
const nobody: AclDecision = { isAllowed: false, rule: null, qosMax: 0 };
/** Decisions cached for each client. A full cache is cleared. */
const answersMax = 256;
const filledFiltersMax = 16;
const fewFiltersMax = 8;
/** Longest cached topic. 256 topics of 65,535 bytes would cost 16 MB for one client. */
const rememberedLengthMax = 512;

export class ClientAcl {
  readonly #stages: readonly Stage[];
  readonly #values: Values;
  readonly #isMosquitto: boolean;
  /** The client has so few filters that trying them all is faster than searching the trees. */
  readonly #hasFewFilters: boolean;
  /** The filters with variables that the client has used lately, filled in. */
  #filledFilters: Map<RuleFilter, Levels | null> | undefined;
  readonly #published: Map<string, AclDecision>;
  readonly #received: Map<string, boolean>;

  /** @param stages lists of the rules that apply to this client */
  constructor(stages: readonly Stage[], values: Values, isMosquitto = false) {
    this.#stages = stages;
    this.#values = values;
    this.#isMosquitto = isMosquitto;
    let count = 0;
    for (const stage of stages) for (const { filters } of stage) count += filters.length;
    this.#hasFewFilters = count <= fewFiltersMax;
    this.#published = new Map();
    this.#received = new Map();
  }

  publish(topic: string, qos: QoS, retain: boolean): AclDecision {
    const key = `${qos}${retain ? 'r' : ' '}${topic}`;
    const known = this.#published.get(key);
    if (known !== undefined) return known;
    const decision = this.#publish(levelsOf(topic), qos, retain);
    remember(this.#published, key, decision);
    return decision;
  }

  /** The publishes that the client was allowed lately. */
  *recentPublishes(): Generator<PublishRequest, void, undefined> {
    for (const [key, { isAllowed }] of this.#published) {
      if (!isAllowed) continue;
      yield { topic: key.slice(2), qos: Number(key[0]) as QoS, retain: key[1] === 'r' };
    }
  }

  /**
   * A filter is allowed when one rule allows all that it matches, and denied when a rule denies
   * anything that it matches.
   *
   * @param filter with `$share/name/` where it is shared
   */
  subscribe(filter: string): AclDecision {
    const parsed = parseTopicFilter(filter);
    if (parsed === null) return nobody;
    const levels = parsed.filter.split('/');
    const isShared = parsed.share !== null;
    for (const stage of this.#stages) {
      const rules = this.#matching(stage, 'subscribe', levels).filter(
        rule => (rule.shared ?? isShared) === isShared,
      );
      const rule =
        rules.find(({ isDeny }) => isDeny) ?? rules.sort((a, b) => b.qosMax - a.qosMax)[0];
      if (rule !== undefined) return decisionOf(rule);
    }
    return this.#isMosquitto ? unrestricted : nobody;
  }

  /** Whether deliveries to this client must be checked with {@link receive}. */
  get filtersReceived(): boolean {
    return (
      this.#isMosquitto || this.#stages.flat().some(({ trees }) => trees.receive !== undefined)
    );
  }

  /** Whether the client may receive a message on a topic that it has subscribed to. */
  receive(topic: string): boolean {
    const known = this.#received.get(topic);
    if (known !== undefined) return known;
    const { isAllowed } = this.receiveDecision(topic);
    remember(this.#received, topic, isAllowed);
    return isAllowed;
  }

  /**
   * Like {@link receive}, but also returns the deciding rule. Without allow rules for receiving,
   * everything that is not denied is received.
   */
  receiveDecision(topic: string): AclDecision {
    const levels = levelsOf(topic);
    let mustBeAllowed = this.#isMosquitto;
    for (const stage of this.#stages) {
      const rules = this.#matching(stage, 'receive', levels);
      const denying = rules.find(({ isDeny }) => isDeny);
      if (denying !== undefined) return decisionOf(denying);
      if (rules.length > 0) return { isAllowed: true, rule: rules[0], qosMax: 2 };
      mustBeAllowed ||= stage.some(({ isDeny, trees }) => !isDeny && trees.receive !== undefined);
    }
    return mustBeAllowed ? nobody : unrestricted;
  }

  #publish(levels: Levels, qos: QoS, retain: boolean): AclDecision {
    for (const stage of this.#stages) {
      let allowing: AclRule | undefined;
      for (const rule of this.#matching(stage, 'publish', levels)) {
        if ((rule.retain ?? retain) !== retain) continue;
        if (rule.isDeny) return decisionOf(rule);
        if (rule.qosMax >= qos) allowing ??= rule;
      }
      if (allowing !== undefined) return decisionOf(allowing);
    }
    return nobody;
  }

  /** The rules that allow all of `levels` or deny any part of it, by rank. */
  #matching(stage: Stage, action: AclAction, levels: Levels): AclRule[] {
    const matches: RuleFilter[] = [];
    for (const group of stage) {
      for (const filter of this.#candidates(group, action, levels)) {
        const filled = filter.levels ?? this.#cachedFilled(filter);
        if (filled === null) continue;
        const isMatch = group.isDeny ? overlaps(filled, levels) : covers(filled, levels);
        if (isMatch && filter.rule.actions.includes(action)) matches.push(filter);
      }
    }
    if (matches.length > 1) matches.sort((a, b) => a.rank - b.rank);
    return matches.map(({ rule }) => rule);
  }

  #candidates(group: RuleGroup, action: AclAction, levels: Levels): readonly RuleFilter[] {
    if (this.#hasFewFilters) return group.filters;
    const found: RuleFilter[] = [];
    group.trees[action]?.search({
      levels,
      values: this.#values,
      findsOverlaps: group.isDeny,
      found,
    });
    return found;
  }

  #cachedFilled(filter: RuleFilter): Levels | null {
    this.#filledFilters ??= new Map();
    let filled = this.#filledFilters.get(filter);
    if (filled === undefined) {
      if (this.#filledFilters.size >= filledFiltersMax) this.#filledFilters.clear();
      filled = this.#filled(filter);
      this.#filledFilters.set(filter, filled);
    }
    return filled;
  }

  /**
   * The filter with the client's values. Null if a value is missing, or would widen a rule that
   * allows. A rule that denies takes any value as it is.
   */
  #filled({ topic, rule }: RuleFilter): Levels | null {
    const widening = this.#isMosquitto ? /[+#]/ : /[/+#]/;
    let isUsable = true;
    const filled = placeholders(topic, name => {
      const value = this.#values(name) ?? '';
      if (value === '' || (!rule.isDeny && widening.test(value))) isUsable = false;
      return value;
    });
    // A client that calls itself `$SYS` does not get the broker's own topics.
    if (!rule.isDeny && filled.startsWith('$') && /^(%|\$\{)/.test(topic)) return null;
    return isUsable && isTopicFilter(filled) ? filled.split('/') : null;
  }
}

/** Equals `topic.split('/')`, which is slower because it calls into V8's runtime. */
function levelsOf(topic: string): Levels {
  const levels: string[] = [];
  let start = 0;
  for (let end = topic.indexOf('/'); end >= 0; end = topic.indexOf('/', start)) {
    levels.push(topic.slice(start, end));
    start = end + 1;
  }
  levels.push(topic.slice(start));
  return levels;
}

function decisionOf(rule: AclRule): AclDecision {
  return { isAllowed: !rule.isDeny, rule, qosMax: rule.isDeny ? 0 : rule.qosMax };
}

function remember<T>(answers: Map<string, T>, key: string, answer: T): void {
  if (key.length > rememberedLengthMax) return;
  if (answers.size >= answersMax) answers.clear();
  answers.set(key, answer);
}
