/** Limits for single clients, users and groups. They override the limits of the broker. */
import { type Limits, resolveLimits } from './limits.ts';

export const clientLimitNames = [
  'publishMessagesPerSecond',
  'publishBytesPerSecond',
  'payloadBytesMax',
  'queueMessagesMax',
  'queueBytesMax',
] as const;

/** From the weakest to the strongest. */
export const clientLimitKinds = ['group', 'username', 'clientId'] as const;

export type ClientLimits = Partial<Pick<Limits, (typeof clientLimitNames)[number]>>;

/** Limits for each client that has this group, verified user name or identifier. */
export interface ClientLimitRule extends ClientLimits {
  readonly kind: (typeof clientLimitKinds)[number];
  readonly value: string;
}

export interface OwnLimits {
  readonly limits: ClientLimits;
  /** The client's groups at its last login, for changes of the rules while it is offline. */
  readonly groups: readonly string[];
}

export const clientLimitRulesMax = 10_000;

export class ClientLimitTable {
  rules: readonly ClientLimitRule[] = [];
  #byName = new Map<string, ClientLimits>();

  /** @throws RangeError for an invalid rule; nothing changes then */
  replace(rules: readonly ClientLimitRule[]): void {
    if (rules.length > clientLimitRulesMax) {
      throw new RangeError(`clientLimits: expected at most ${clientLimitRulesMax} rules`);
    }
    const byName = new Map<string, ClientLimits>();
    for (const { kind, value, ...given } of rules) {
      const entries = Object.entries(given).filter(([, limit]) => limit !== undefined);
      expectOneOf(kind, clientLimitKinds);
      for (const [name] of entries) expectOneOf(name, clientLimitNames);
      const limits = Object.fromEntries(entries);
      resolveLimits(limits);
      const key = `${kind} ${value}`;
      byName.set(key, { ...byName.get(key), ...limits });
    }
    this.rules = rules.map(rule => ({ ...rule }));
    this.#byName = byName;
  }

  /** The limits of a connected client. Its groups are the array `identity.groups`. */
  ofClient(
    client: { clientId: string; identity?: object | undefined },
    owner: string | null,
  ): OwnLimits | null {
    if (this.rules.length === 0) return null;
    const { groups } = (client.identity ?? {}) as { groups?: unknown };
    return this.of(client.clientId, owner, Array.isArray(groups) ? groups : []);
  }

  /** @returns null if no rule matches */
  of(clientId: string, owner: string | null, groups: readonly string[]): OwnLimits | null {
    if (this.rules.length === 0) return null;
    const keys = groups.map(group => `group ${group}`);
    if (owner !== null) keys.push(`username ${owner}`);
    keys.push(`clientId ${clientId}`);
    const found = keys.flatMap(key => this.#byName.get(key) ?? []);
    return found.length === 0 ? null : { limits: Object.assign({}, ...found), groups };
  }
}

function expectOneOf(name: string, names: readonly string[]): void {
  if (!names.includes(name))
    throw new RangeError(`clientLimits: got ${name}, expected one of ${names.join(', ')}`);
}
