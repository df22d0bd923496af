/**
 * A list of rules, grouped by the clients that they are about and indexed by those clients' names.
 * Each rule is kept once; a client holds only references to its groups.
 */
import { BlockList, isIPv4, isIPv6 } from 'node:net';
import { type AclAction, type AclRule, placeholders } from './acl-rule.ts';
import { entryOf, type RuleFilter, RuleTree } from './rule-tree.ts';

/** Conditions that list names, the most selective first. */
const nameKeys = ['user', 'clientId', 'commonName', 'subjectAltName', 'group'] as const;

/** The facts about a client that rules can test. */
export interface ClientFacts
  extends Readonly<Record<(typeof nameKeys)[number], readonly string[]>> {
  /** The client's address, followed by the address that it claims, if any. */
  readonly addresses: readonly string[];
  attribute(name: string): string | undefined;
}

/** Rules with the same conditions that either all allow or all deny. */
export class RuleGroup {
  readonly isDeny: boolean;
  /** An action has a tree if a rule names the action, even a rule without topics. */
  readonly trees: Partial<Record<AclAction, RuleTree>> = {};
  /** The filters of all actions. */
  readonly filters: RuleFilter[] = [];
  readonly #conditions: AclRule;
  #networks: BlockList | undefined;

  constructor(first: AclRule) {
    this.isDeny = first.isDeny;
    this.#conditions = first;
  }

  add(rule: AclRule, rank: number): void {
    const filters = rule.topics.map(topic => {
      const levels = placeholders(topic, '') === topic ? topic.split('/') : null;
      return { topic, levels, rule, rank };
    });
    for (const filter of filters) this.filters.push(filter);
    for (const action of rule.actions) {
      this.trees[action] ??= new RuleTree();
      for (const filter of filters) this.trees[action].add(filter);
    }
  }

  isAbout(facts: ClientFacts): boolean {
    const { anonymous, attributes = {}, address } = this.#conditions;
    return (
      nameKeys.every(
        key => this.#conditions[key]?.some(name => facts[key].includes(name)) ?? true,
      ) &&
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
  readonly #groups = new Map<string, RuleGroup[]>();
  readonly #attributeNames = new Set<string>();
  readonly #prefixLengths = new Set<number>();

  /** @param firstRank rank of the first rule; rules that name a user rank before all others */
  constructor(rules: readonly AclRule[], firstRank = 0) {
    const byConditions = new Map<string, RuleGroup>();
    for (const [at, rule] of rules.entries()) {
      const { isDeny, anonymous, attributes, address } = rule;
      const conditions = [isDeny, anonymous, attributes, address, nameKeys.map(key => rule[key])];
      const group = entryOf(byConditions, JSON.stringify(conditions), () => this.#newGroup(rule));
      group.add(rule, firstRank + at - (rule.user === undefined ? 0 : rules.length));
    }
  }

  /** The groups whose conditions the client meets. */
  about(facts: ClientFacts): RuleGroup[] {
    const keys = ['', ...nameKeys.flatMap(key => facts[key].map(name => `${key} ${name}`))];
    for (const name of this.#attributeNames)
      keys.push(`attribute ${name}=${facts.attribute(name)}`);
    for (const bits of this.#prefixLengths) {
      keys.push(...facts.addresses.filter(isIPv4).map(address => networkKey(address, bits)));
    }
    const candidates = new Set(keys.flatMap(key => this.#groups.get(key) ?? []));
    return [...candidates].filter(group => group.isAbout(facts));
  }

  #newGroup(rule: AclRule): RuleGroup {
    const group = new RuleGroup(rule);
    for (const key of this.#keysOf(rule)) entryOf(this.#groups, key, () => []).push(group);
    return group;
  }

  #keysOf(rule: AclRule): string[] {
    const key = nameKeys.find(one => rule[one] !== undefined);
    if (key !== undefined) return rule[key]!.map(name => `${key} ${name}`);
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
