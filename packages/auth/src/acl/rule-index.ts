/**
 * A list of rules, grouped by the clients that they are about and indexed by those clients' names.
 * Each rule is kept once; a client holds only references to its groups. Adding or removing a rule set
 * costs the same however many others there are.
 */

import { BlockList, isIPv4, isIPv6 } from 'node:net';
import { groupKey } from '@godwit/broker/internal';
import type { Steps } from '@godwit/runtime/internal';
import { type AclAction, type AclRule, placeholders } from './acl-rule.ts';
import { entryOf, type RuleFilter, RuleTree } from './rule-tree.ts';

/** Conditions that list names, the most selective first. */
const nameKeys = ['user', 'clientId', 'commonName', 'subjectAltName', 'group'] as const;

/** The facts about a client that rules can test. Each group is a `groupKey`. */
export interface ClientFacts
  extends Readonly<Record<(typeof nameKeys)[number], readonly string[]>> {
  /** The client's address, followed by the address that it claims, if any. */
  readonly addresses: readonly string[];
  attribute(name: string): string | undefined;
}

type Names = Pick<AclRule, (typeof nameKeys)[number]>;

interface IndexedRule {
  readonly rule: AclRule;
  readonly filters: readonly RuleFilter[];
}

/** Where rules come from, in the order in which they are reported when several decide alike. */
export const RuleOrigin = { file: 0, ruleSet: 1, client: 2 } as const;
type RuleOrigin = (typeof RuleOrigin)[keyof typeof RuleOrigin];

/** More than the rules of any one list. */
const ranksPerOrigin = 2 ** 24;
/** Upper bound on the rules for one name that a login has to index. A file's further rules are indexed when it is read. */
const onDemandMax = 100;

/** Rules with the same conditions that either all allow or all deny. */
export class RuleGroup {
  readonly isDeny: boolean;
  /** The filters of all actions. */
  readonly filters: Set<RuleFilter> = new Set();
  readonly #conditions: AclRule;
  readonly #names: Names;
  /** For each action, the number of rules that name it. */
  readonly #counts: Record<AclAction, number> = { publish: 0, subscribe: 0, receive: 0 };
  /** Built on demand, since most users are away or have too few filters to need one. */
  #trees: Partial<Record<AclAction, RuleTree>> | undefined;
  #networks: BlockList | undefined;

  constructor(first: AclRule) {
    this.isDeny = first.isDeny;
    this.#conditions = first;
    this.#names = namesOf(first);
  }

  get isEmpty(): boolean {
    return Object.values(this.#counts).every(count => count === 0);
  }

  /** Whether a rule names the action, even a rule without topics. */
  has(action: AclAction): boolean {
    return this.#counts[action] > 0;
  }

  treeOf(action: AclAction): RuleTree {
    this.#trees ??= {};
    if (this.#trees[action] !== undefined) return this.#trees[action];
    const tree = new RuleTree();
    for (const filter of this.filters) if (filter.rule.actions.includes(action)) tree.add(filter);
    this.#trees[action] = tree;
    return tree;
  }

  add({ rule, filters }: IndexedRule): void {
    for (const filter of filters) this.filters.add(filter);
    for (const action of new Set(rule.actions)) {
      this.#counts[action] += 1;
      for (const filter of filters) this.#trees?.[action]?.add(filter);
    }
  }

  remove({ rule, filters }: IndexedRule): void {
    for (const filter of filters) this.filters.delete(filter);
    for (const action of new Set(rule.actions)) {
      this.#counts[action] -= 1;
      for (const filter of filters) this.#trees?.[action]?.remove(filter);
    }
  }

  isAbout(facts: ClientFacts): boolean {
    const { anonymous, attributes = {}, address } = this.#conditions;
    return (
      nameKeys.every(key => this.#names[key]?.some(name => facts[key].includes(name)) ?? true) &&
      (anonymous === undefined || anonymous === (facts.user.length === 0)) &&
      Object.entries(attributes).every(([name, list]) =>
        list.some(value => value === facts.attribute(name)),
      ) &&
      (address === undefined || this.#isFrom(address, facts.addresses))
    );
  }

  /** A claimed address can only take rights away: to allow, every address has to match. */
  #isFrom(networks: readonly string[], addresses: readonly string[]): boolean {
    this.#networks ??= blockListOf(networks);
    const matches = (address: string): boolean => this.#networks!.check(address, familyOf(address));
    return this.isDeny ? addresses.some(matches) : addresses.every(matches);
  }
}

export class RuleIndex {
  /** By one of the group's conditions, as `user ada`; '' has the groups without a usable one. */
  readonly #groups = new Map<string, Set<RuleGroup>>();
  readonly #byConditions = new Map<string, RuleGroup>();
  /** The rules by the name of their rule set. */
  readonly #sets = new Map<string, readonly IndexedRule[]>();
  readonly #origin: RuleOrigin;
  readonly #attributeNames = new Set<string>();
  readonly #prefixLengths = new Set<number>();
  #fileRules: readonly AclRule[] = [];
  /** The rules that wait for their first client, as indexes into `#fileRules`, by a key such as `user ada`. */
  readonly #unindexed = new Map<string, number[]>();

  constructor(rules: readonly AclRule[] = [], origin: RuleOrigin = RuleOrigin.ruleSet) {
    this.#origin = origin;
    this.set('', rules);
  }

  /**
   * An index that only answers {@link about}. The rules for a single name wait until that client comes,
   * because most of a fleet may be away.
   */
  static *ofFile(rules: readonly AclRule[]): Steps<RuleIndex> {
    const index = new RuleIndex([], RuleOrigin.file);
    index.#fileRules = rules;
    for (const [at, rule] of rules.entries()) {
      const keys = index.#keysOf(rule);
      const waiting = keys.length === 1 ? entryOf(index.#unindexed, keys[0], () => []) : null;
      if (waiting !== null && waiting.length < onDemandMax) waiting.push(at);
      else {
        const group = index.#add(index.#indexed(rule, at, ''));
        // A tree that exists grows with each further rule.
        if (group.filters.size > onDemandMax) for (const one of rule.actions) group.treeOf(one);
      }
      yield;
    }
    return index;
  }

  /** All rules, by the name of their rule set. */
  get rules(): readonly AclRule[] {
    return [...this.#sets.keys()].sort().flatMap(name => this.rulesOf(name));
  }

  /** The names of the rule sets that have rules. */
  names(): Iterable<string> {
    return this.#sets.keys();
  }

  rulesOf(setName: string): readonly AclRule[] {
    return this.#sets.get(setName)?.map(({ rule }) => rule) ?? [];
  }

  /** Replaces the rules of one rule set. Resolve the clients' permissions again afterwards. */
  set(setName: string, rules: readonly AclRule[]): void {
    const old = this.#sets.get(setName) ?? [];
    const added = rules.map((rule, at) => this.#indexed(rule, at, setName));
    for (const one of added) this.#add(one);
    for (const one of old) this.#remove(one);
    if (added.length === 0) this.#sets.delete(setName);
    else this.#sets.set(setName, added);
  }

  /** The groups whose conditions the client meets. */
  about(facts: ClientFacts): RuleGroup[] {
    if (this.#groups.size + this.#unindexed.size === 0) return [];
    const keys = [''];
    for (const key of nameKeys) for (const name of facts[key]) keys.push(`${key} ${name}`);
    for (const name of this.#attributeNames)
      keys.push(`attribute ${name}=${facts.attribute(name)}`);
    for (const bits of this.#prefixLengths) {
      keys.push(...facts.addresses.filter(isIPv4).map(address => networkKey(address, bits)));
    }
    const candidates = new Set<RuleGroup>();
    for (const key of keys) {
      for (const at of this.#unindexed.get(key) ?? [])
        this.#add(this.#indexed(this.#fileRules[at], at, ''));
      this.#unindexed.delete(key);
      for (const group of this.#groups.get(key) ?? []) candidates.add(group);
    }
    return [...candidates].filter(group => group.isAbout(facts));
  }

  /** Rules that name a user rank before all others. */
  #indexed(rule: AclRule, at: number, setName: string): IndexedRule {
    const rank = (this.#origin - (rule.user === undefined ? 0 : 3)) * ranksPerOrigin + at;
    const filters = rule.topics.map(topic => {
      const isFixed = rule.isLiteral || placeholders(topic, '') === topic;
      return { topic, levels: isFixed ? topic.split('/') : null, rule, rank, setName };
    });
    return { rule, filters };
  }

  #add(one: IndexedRule): RuleGroup {
    const { rule } = one;
    const group = entryOf(this.#byConditions, conditionsOf(rule), () => this.#newGroup(rule));
    group.add(one);
    return group;
  }

  #remove(one: IndexedRule): void {
    const conditions = conditionsOf(one.rule);
    const group = this.#byConditions.get(conditions)!;
    group.remove(one);
    if (!group.isEmpty) return;
    this.#byConditions.delete(conditions);
    for (const key of this.#keysOf(one.rule)) {
      const groups = this.#groups.get(key);
      if (groups?.delete(group) && groups.size === 0) this.#groups.delete(key);
    }
  }

  #newGroup(rule: AclRule): RuleGroup {
    const group = new RuleGroup(rule);
    for (const key of this.#keysOf(rule)) entryOf(this.#groups, key, () => new Set()).add(group);
    return group;
  }

  #keysOf(rule: AclRule): string[] {
    const key = nameKeys.find(one => rule[one] !== undefined);
    if (key !== undefined) return namesOf(rule)[key]!.map(name => `${key} ${name}`);
    const [attribute] = Object.entries(rule.attributes ?? {});
    if (attribute !== undefined) {
      const [name, values] = attribute;
      this.#attributeNames.add(name);
      return values.map(value => `attribute ${name}=${value}`);
    }
    return (rule.address ?? ['']).map(network => {
      const [address, bits = 32] = network.split('/');
      if (!isIPv4(address)) return '';
      this.#prefixLengths.add(Number(bits));
      return networkKey(address, Number(bits));
    });
  }
}

/** The names in a rule's conditions, spelled like those in {@link ClientFacts}. */
function namesOf(rule: AclRule): Names {
  return rule.group === undefined ? rule : { ...rule, group: rule.group.map(groupKey) };
}

/** Equal for the rules that belong in one group. */
function conditionsOf(rule: AclRule): string {
  const { isDeny, anonymous, attributes, address } = rule;
  return JSON.stringify([isDeny, anonymous, attributes, address, nameKeys.map(key => rule[key])]);
}

/** Orders filters by where their rules stand: file, rule sets by name, then the client's own. */
export function byRank(a: RuleFilter, b: RuleFilter): number {
  const origins = Math.floor(a.rank / ranksPerOrigin) - Math.floor(b.rank / ranksPerOrigin);
  return (
    origins || Number(a.setName > b.setName) - Number(a.setName < b.setName) || a.rank - b.rank
  );
}

function networkKey(ipv4: string, bits: number): string {
  const number = ipv4.split('.').reduce((sum, byte) => sum * 256 + Number(byte), 0);
  return `network ${Math.floor(number / 2 ** (32 - bits))}/${bits}`;
}

function blockListOf(networks: readonly string[]): BlockList {
  const list = new BlockList();
  for (const network of networks) {
    const [address, prefix] = network.split('/');
    if (prefix === undefined) list.addAddress(address, familyOf(address));
    else list.addSubnet(address, Number(prefix), familyOf(address));
  }
  return list;
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIPv6(address) ? 'ipv6' : 'ipv4';
}
