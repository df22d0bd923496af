/**
 * Access rules, indexed so that a client's rules are found quickly. Within one list, a deny rule
 * overrides all allow rules. Several lists are consulted in order.
 */

import type { ClientInfo } from '@godwit/broker';
import { groupKey } from '@godwit/broker/internal';
import { atOnce, type Steps } from '@godwit/runtime/internal';
import { type AclRule, withoutClientIdTopics } from './acl-rule.ts';
import { ClientAcl } from './client-acl.ts';
import { type Identity, identityOf } from './identity.ts';
import { type ClientFacts, RuleIndex, RuleOrigin } from './rule-index.ts';
import { entryOf } from './rule-tree.ts';

export type Groups = ReadonlyMap<string, ReadonlySet<string>>;

export interface AclOptions {
  /** Lists of rules; the first one that has an answer decides. */
  readonly stages: readonly (readonly AclRule[])[];
  /** Members, by user name, of the groups that rules name. */
  readonly groups?: Groups;
  /**
   * Decide as Mosquitto does: an unchecked user name counts, a name in a topic may contain `/`, a
   * client with `+` or `#` in a name gets only the first list, and subscribing needs no rule.
   */
  readonly isMosquitto?: boolean;
  /** The rules bind only the clients whose identity has this source. Default: all clients. */
  readonly source?: string | undefined;
  /** Allow everything that no rule denies. Default: false. */
  readonly isOpen?: boolean;
}

export class Acl {
  /** The rules are from Mosquitto; see {@link AclOptions.isMosquitto}. */
  readonly isMosquitto: boolean;
  readonly #options: AclOptions;
  readonly #rules: readonly AclRule[];
  /** Built by {@link indexed}, or else for the first client. */
  #stages: readonly RuleIndex[] | undefined;
  readonly #groupsByUser = new Map<string, string[]>();

  constructor(options: AclOptions) {
    const { stages, groups = new Map(), isMosquitto = false } = options;
    this.#options = options;
    this.isMosquitto = isMosquitto;
    this.#rules = stages.flat();
    for (const [group, members] of groups) {
      for (const member of members) entryOf(this.#groupsByUser, member, () => []).push(group);
    }
  }

  /** All rules in evaluation order, without those supplied for a single client. */
  get rules(): readonly AclRule[] {
    return this.#rules;
  }

  /**
   * Builds the index of the rules in steps, so that a large file holds up no client.
   * @internal
   */
  *indexed(): Steps<this> {
    const stages: RuleIndex[] = [];
    for (const rules of this.#options.stages) stages.push(yield* RuleIndex.ofFile(rules));
    this.#stages = stages;
    return this;
  }

  /** Returns a copy whose first list also has `rules`. */
  with(rules: readonly AclRule[]): Acl {
    const [first = [], ...others] = this.#options.stages;
    return new Acl({ ...this.#options, stages: [first.concat(rules), ...others] });
  }

  /** Whether the rules bind this client; see {@link AclOptions.source}. */
  binds(client: ClientInfo): boolean {
    const { source } = this.#options;
    return source === undefined || (identityOf(client)?.isFrom(source) ?? false);
  }

  /**
   * Selects the rules for one client. The rule sets and the client's own rules join the first stage.
   * @param trustsClientId false: the client's own rules allow nothing by `%c` alone
   */
  of(client: ClientInfo, ruleSets?: RuleIndex, trustsClientId = true): ClientAcl {
    const { isMosquitto } = this;
    // Variables are filled in later, and must not follow changes to the caller's object.
    const known = { ...client };
    const identity = identityOf(known);
    const facts = this.#factsOf(known);
    const [username] = facts.user;
    const skipsPatterns = isMosquitto && /[+#]/.test(known.clientId + (username ?? ''));
    if (this.#stages === undefined) atOnce(this.indexed());
    const stages = this.#stages!.slice(0, skipsPatterns ? 1 : undefined).map(index =>
      index.about(facts),
    );
    const brought = [...(identity?.rules ?? []), ...(identity?.denies ?? [])];
    const own = trustsClientId ? brought : brought.map(withoutClientIdTopics);
    const added = [
      ...(ruleSets?.about(facts) ?? []),
      ...(own.length > 0 ? new RuleIndex(own, RuleOrigin.client).about(facts) : []),
    ];
    stages[0]?.push(...added);
    const options = { isMosquitto, added, isOpen: this.#options.isOpen ?? false };
    return new ClientAcl(stages, name => variableOf(name, known, username, identity), options);
  }

  /** Whether any rule of `index` is about this client. */
  isAbout(index: RuleIndex, client: ClientInfo): boolean {
    return index.about(this.#factsOf(client)).length > 0;
  }

  #factsOf(known: ClientInfo): ClientFacts {
    const { isMosquitto } = this;
    const { clientId, peerCertificate, remoteAddress, claimedAddress } = known;
    const identity = identityOf(known);
    const username = identity?.isAnonymous && !isMosquitto ? undefined : known.username;
    const user = listOf(username);
    return {
      user,
      clientId: [clientId],
      commonName: listOf(peerCertificate?.commonName),
      subjectAltName: peerCertificate?.subjectAltNames ?? [],
      group: [
        ...(identity?.groups ?? []),
        ...user.flatMap(name => this.#groupsByUser.get(name) ?? []),
      ].map(groupKey),
      addresses: [remoteAddress.replace(/^::ffff:(?=\d+\.)/i, ''), ...listOf(claimedAddress)],
      attribute: name => attributeOf(known, identity, name),
    };
  }
}

function listOf(value: string | undefined): string[] {
  return value === undefined ? [] : [value];
}

/** Resolves a placeholder in a topic filter. */
function variableOf(
  name: string,
  client: ClientInfo,
  username: string | undefined,
  identity: Identity | undefined,
): string | undefined {
  if (name === '%u') return username;
  if (name === '%c') return client.clientId;
  if (name === 'commonName') return client.peerCertificate?.commonName;
  return attributeOf(client, identity, name);
}

/** An attribute from a trusted source. Values that only the client claims are never returned. */
function attributeOf(
  client: ClientInfo,
  identity: Identity | undefined,
  name: string,
): string | undefined {
  const known = client.attributes?.vouched(name);
  if (known !== undefined) return known;
  const { attributes = {} } = identity ?? {};
  return Object.hasOwn(attributes, name) ? attributes[name] : undefined;
}
