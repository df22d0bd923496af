/** What a refusal concerns besides its cause, and the details that are worded from these facts. */
import type { LoginCode, LoginPolicyCode } from './login-codes.ts';

/** Where an access rule stands. */
export interface RulePlace {
  /** For people, such as `acl.toml:12` or `rule set meters, rule 1`. */
  readonly place: string;
  /** `user`, `token` and `service` supply a client's own rules. */
  readonly source: 'file' | 'rule-set' | 'user' | 'token' | 'service';
  /** The name of the rule set, for that source. */
  readonly ruleSet?: string;
  /** The rule's number in its list, from 1. Absent for a file. */
  readonly ruleNumber?: number;
}

export interface RefusalFacts {
  /** Why a login was refused. There are several codes if no authenticator knew the client. */
  readonly logins?: readonly LoginCode[];
  /** The access rule that denied the request; null if no rule allowed it. */
  readonly rulePlace?: RulePlace | null;
  /** The topic of the will for which a connection was refused. */
  readonly willTopic?: string;
  /** The other user, if a connection was refused because its session belongs to that user. */
  readonly sessionOwner?: string;
  /** The mount point of the client's tenant. For a refused login, it is that of the stored user or the signed token. */
  readonly mountPoint?: string;
  /** The client was refused behind a mount point with variables, before anything showed its tenant. */
  readonly isTenantUnknown?: boolean;
}

/** A refusal's detail, with the facts that it states. */
export interface RefusalDetail {
  readonly detail: string;
  readonly facts: RefusalFacts;
}

const policyDetails: Readonly<Record<LoginPolicyCode, string>> = {
  'no-authenticators': 'there are no [[authenticators]], and allowAnonymous is "never"',
  'not-local': 'clients on other machines need a login; add [[authenticators]]',
  'no-name-for-client-id': 'the client has no user name, and usernameAsClientId is true',
};

const noRule: RefusalDetail = { detail: 'no rule allows it', facts: { rulePlace: null } };

/** Words the refusal of a login by the configuration. */
export function refusedByPolicy(code: LoginPolicyCode): RefusalDetail {
  return { detail: policyDetails[code], facts: { logins: [code] } };
}

/** Words a refusal by the access rules. @param rulePlace null if no rule allows the request */
export function refusedByRule(rulePlace: RulePlace | null): RefusalDetail {
  return rulePlace === null
    ? noRule
    : { detail: `denied by ${rulePlace.place}`, facts: { rulePlace } };
}

export function refusedWill(willTopic: string): RefusalDetail {
  const cure = 'allow that topic, or set acl.forbiddenWill = "discard"';
  return { detail: `it may not publish its will to ${willTopic}; ${cure}`, facts: { willTopic } };
}
