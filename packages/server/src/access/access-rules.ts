/** The access rules in force: those of `[acl]` with the stored rule sets, and those of single listeners. */

import { isDeepStrictEqual } from 'node:util';
import { type Acl, type AclRefusal, type AclRule, Authorizer, type RuleSets } from '@godwit/auth';
import { RuleIndex } from '@godwit/auth/internal';
import type { ClientInfo } from '@godwit/broker';
import type { AclConfig, AuthConfig, ListenerConfig } from '../config/config.ts';
import { checkedAcl, readAcl } from '../config/files/security-files.ts';

type ListenerRules = ReadonlyMap<ListenerConfig, Authorizer>;

/** The last two parameters of an {@link Authorizer}. */
type Trust = readonly [
  isUnrestricted: (client: ClientInfo) => boolean,
  trustsClientId: (client: ClientInfo) => boolean,
];

export class AccessRules {
  /** The rules of `[acl]`, for listeners without their own. */
  readonly authorizer: Authorizer;
  readonly #onRefusal: (refusal: AclRefusal) => void;
  readonly #trust: Trust;
  #acl: AclConfig;
  /** The rules of `[acl]` without the stored ones. */
  #fileRules: Acl | null;
  #ruleSets = new RuleIndex();
  #listenerRules: ListenerRules = new Map();

  constructor(
    acl: AclConfig,
    fileRules: Acl | null,
    onRefusal: (refusal: AclRefusal) => void,
    ...trust: Trust
  ) {
    this.#trust = trust;
    this.#acl = acl;
    this.#onRefusal = onRefusal;
    this.#fileRules = fileRules;
    this.authorizer = new Authorizer(this.#fileRules, onRefusal, ...trust);
  }

  /**
   * Reads the rules of another configuration. @returns the function that puts them in force
   * @throws Error if a file is unusable
   */
  async read(acl: AclConfig, listeners: readonly ListenerConfig[]): Promise<() => void> {
    const listenerRules = new Map<ListenerConfig, Authorizer>();
    for (const one of listeners.filter(one => one.aclFile ?? one.mosquittoAclFile)) {
      const rules = await readAcl(aclOf(one));
      listenerRules.set(one, new Authorizer(rules, this.#onRefusal, ...this.#trust));
    }
    const fileRules = isDeepStrictEqual(acl, this.#acl) ? undefined : await readAcl(acl);
    return () => {
      if (fileRules !== undefined) this.#use(acl, fileRules);
      this.#listenerRules = listenerRules;
    };
  }

  useRuleSets(index: RuleIndex): void {
    this.#ruleSets = index;
    this.authorizer.replace(this.#fileRules, joining(index, this.#acl));
  }

  /** The rules of `[acl]` as they would be with other stored rules. */
  draft(stored: readonly AclRule[] | RuleIndex): Authorizer {
    const index = stored instanceof RuleIndex ? stored : new RuleIndex(stored);
    const draft = new Authorizer(null, undefined, ...this.#trust);
    draft.replace(this.#fileRules, joining(index, this.#acl));
    return draft;
  }

  of(listener: ListenerConfig | undefined): Authorizer {
    return (listener && this.#listenerRules.get(listener)) ?? this.authorizer;
  }

  /** The rules of `[acl]`, then those of each listener; null if there are none. */
  get all(): Authorizer['rules'] {
    const lists = [this.authorizer, ...this.#listenerRules.values()].map(({ rules }) => rules);
    return lists.length === 1 ? lists[0] : lists.flatMap(rules => rules ?? []);
  }

  /** The rules of all files. */
  fileRules(): readonly AclRule[] {
    const ofListeners = Array.from(this.#listenerRules.values(), ({ rules }) => rules ?? []);
    return [this.#fileRules?.rules ?? [], ...ofListeners].flat();
  }

  get files(): string[] {
    return [this.#acl, ...this.#listenerRules.keys().map(aclOf)].flatMap(
      one => one.mosquittoFile ?? one.file ?? [],
    );
  }

  /** For each file of rules, a function that reads it and resolves with a call that applies it. */
  *rereads(auth: AuthConfig): Generator<() => Promise<() => void>> {
    const acl = this.#acl;
    yield async () => {
      const rules = await checkedAcl(acl, auth);
      return () => {
        // Another configuration may have come into force during the parse.
        if (acl === this.#acl) this.#use(acl, rules);
      };
    };
    for (const [listener, authorizer] of this.#listenerRules)
      yield () => checkedAcl(aclOf(listener), auth).then(rules => () => authorizer.replace(rules));
  }

  #use(acl: AclConfig, fileRules: Acl | null): void {
    this.#fileRules = fileRules;
    this.#acl = acl;
    this.useRuleSets(this.#ruleSets);
  }
}

/** Rule sets count only while `acl.store` is set. */
function joining(index: RuleIndex, { store }: AclConfig): RuleSets | undefined {
  return store ? { index, source: store === 'users' ? 'store' : undefined } : undefined;
}

function aclOf({ aclFile, mosquittoAclFile }: ListenerConfig): AclConfig {
  return { file: aclFile, mosquittoFile: mosquittoAclFile };
}
