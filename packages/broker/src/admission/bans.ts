/**
 * Temporary and permanent bans of client identifiers, user names, addresses and networks. All bans
 * are in memory, where the cost of a lookup does not grow with their number. Bans that survive a
 * restart are also in a table of the engine.
 *
 * A ban in one tenant is stored, and copied to other homes, with a qualified name as its value.
 * Older versions ignore a field `mountPoint`, and would ban the name in all tenants.
 */

import type { Table } from '@godwit/storage';
import type { ClientInfo } from '../hooks/hook-types.ts';
import { isOfTenant, qualifiedName, splitName } from '../shares/qualified-name.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import { liesIn, networkKey, parseAddress, parseNetwork } from './ip-network.ts';

/** The properties by which a client can be banned. */
export const banKinds = ['clientId', 'username', 'address'] as const;
export type BanKind = (typeof banKinds)[number];

export interface BanRequest {
  readonly kind: BanKind;
  /** The banned name or address. An address may be a network, such as `10.0.0.0/8`. */
  readonly value: string;
  /** Duration of the ban. Default: permanent. */
  readonly seconds?: number | undefined;
  /** A note for operators. Clients never see it. */
  readonly reason?: string | undefined;
  /**
   * Confines the ban of a name to the tenant with this mount point; '' is for the clients without one.
   * Such a ban is checked after the login. Lift it under its `qualifiedName`. Default: all tenants.
   */
  readonly mountPoint?: string | undefined;
}

export interface Ban {
  readonly kind: BanKind;
  readonly value: string;
  /** The end of the ban in wall time; null for a permanent ban. */
  readonly expiresAtMs: number | null;
  readonly reason: string;
  /** The ban holds only behind this mount point, or with '' only behind none. */
  readonly mountPoint?: string;
}

/** The bans that `Broker.ban` has stored, or would have stored with an engine. */
export interface StoredBans {
  keys(): Iterable<string>;
  has(ban: Ban): boolean;
  /** A ban with its remaining seconds; null if it is lifted or over. */
  read(key: string): BanRequest | null;
  /** Calls `listener` whenever a ban is stored, or a stored ban is removed. */
  watch(listener: (key: string) => void): void;
}

const secondsMax = 0xffffffff;
const reasonLengthMax = 1024;
const valueLengthMax = 65_535;

export class Bans {
  readonly #clock: SteadyClock;
  readonly #max: number;
  readonly #bans: Map<string, Ban>;
  /** Null without a storage engine. */
  readonly #table: Table | null;
  /** Keys of the bans that were stored or loaded. */
  readonly #stored: Set<string>;
  /** Number of network bans per address size and prefix length, with keys such as `32/24`. */
  readonly #prefixes: Map<string, number>;

  readonly #watchers: ((key: string) => void)[] = [];

  readonly stored: StoredBans = {
    keys: () => this.#stored,
    has: ban => this.#stored.has(keyOf(ban)),
    read: key => {
      const nowMs = this.#clock.steadyMs();
      if (!this.#stored.has(key) || !this.#isInForce(key)) return null;
      const { expiresAtMs, ...ban } = qualified(this.#bans.get(key)!);
      return expiresAtMs === null ? ban : { ...ban, seconds: (expiresAtMs - nowMs) / 1000 };
    },
    watch: listener => void this.#watchers.push(listener),
  };

  /** @param max upper bound on the number of bans */
  constructor(clock: SteadyClock, max: number, table: Table | null = null) {
    this.#clock = clock;
    this.#max = max;
    this.#bans = new Map();
    this.#table = table;
    this.#stored = new Set();
    this.#prefixes = new Map();
  }

  /**
   * Adds a ban, or replaces the ban with the same kind, value and tenant.
   * @throws RangeError if a field is out of range or the list is full
   */
  add(request: BanRequest): Ban {
    const { kind, value, seconds, reason = '', mountPoint } = unqualified(request);
    if (!banKinds.includes(kind)) throw new RangeError(`kind: expected ${banKinds.join(' or ')}`);
    if (typeof value !== 'string' || value === '' || value.length > valueLengthMax) {
      throw new RangeError(`value: expected 1 to ${valueLengthMax} characters`);
    }
    if (seconds !== undefined && !(seconds > 0 && seconds <= secondsMax)) {
      throw new RangeError(`seconds: is ${seconds}, expected more than 0, at most ${secondsMax}`);
    }
    if (reason.length > reasonLengthMax) {
      throw new RangeError(`reason: expected at most ${reasonLengthMax} characters`);
    }
    if (kind === 'address' && mountPoint !== undefined) {
      throw new RangeError('mountPoint: an address is banned before the login, so in all tenants');
    }
    const key = keyOf({ kind, value, mountPoint });
    void this.#remove(key);
    if (this.isFull) throw new RangeError(`there are ${this.#max} bans already`);
    const expiresAtMs = seconds === undefined ? null : this.#clock.steadyMs() + seconds * 1000;
    const ban: Ban = {
      kind,
      value,
      expiresAtMs,
      reason,
      ...(mountPoint !== undefined && { mountPoint }),
    };
    this.#put(key, ban);
    return ban;
  }

  /** Stores a ban if there is an engine. Rejects with `EngineError`. */
  async store(ban: Ban): Promise<void> {
    const key = keyOf(ban);
    this.#stored.add(key);
    for (const watcher of this.#watchers) watcher(key);
    if (this.#table === null) return;
    const record = JSON.stringify(qualified(ban));
    await this.#table.put(key, new TextEncoder().encode(record));
  }

  /**
   * Loads the stored bans, except those that are known already. Rejects with `EngineError`.
   * @param movedMs how far recovery has moved the clock since the known bans were added
   */
  async load(movedMs = 0): Promise<void> {
    for (const [key, ban] of this.#bans) {
      if (ban.expiresAtMs === null) continue;
      this.#bans.set(key, { ...ban, expiresAtMs: ban.expiresAtMs + movedMs });
    }
    const over: string[] = [];
    for await (const { key, bytes } of this.#table?.load() ?? []) {
      const ban = unqualified(JSON.parse(new TextDecoder().decode(bytes)) as Ban);
      if (this.#isOver(ban)) over.push(key);
      else if (!this.#bans.has(key)) {
        this.#stored.add(key);
        this.#put(key, ban);
      }
    }
    for (const key of over) this.#table!.put(key, null).catch(() => {});
  }

  get isFull(): boolean {
    if (this.#bans.size >= this.#max) this.#sweep();
    return this.#bans.size >= this.#max;
  }

  /**
   * Lifts a ban, and resolves once that is durable. A plain name also lifts the name's bans for
   * flapping in all tenants, but not the stored ban of a tenant, which needs its qualified name.
   * @returns false if there is no such ban
   */
  async remove(kind: BanKind, value: string): Promise<boolean> {
    const key = keyOf({ kind, value });
    const ofTenants = this.#bans.keys().filter(one => one.startsWith(`${key}\0`));
    const keys = [...ofTenants.filter(one => !this.#stored.has(one)), key];
    const isThere = keys.some(one => this.#bans.has(one));
    for (const one of keys) await this.#remove(one);
    return isThere;
  }

  /** The active bans, oldest first. */
  list(): Ban[] {
    this.#sweep();
    return [...this.#bans.values()];
  }

  hasName(kind: 'clientId' | 'username', value: string): boolean {
    return this.#bans.size > 0 && this.#isInForce(`${kind} ${value}`);
  }

  /** The ban of a client's identifier or user name that holds in its tenant alone. */
  inTenant(client: ClientInfo): Ban | undefined {
    if (this.#bans.size === 0) return undefined;
    return this.#bans.get(
      nameKeys(client, client.mountPoint ?? '').find(key => this.#isInForce(key))!,
    );
  }

  /** Whether an address, or a network that it lies in, is banned. */
  hasAddress(text: string): boolean {
    return this.#prefixes.size > 0 && this.#networkKeys(text).some(key => this.#isInForce(key));
  }

  /** Whether any ban applies to a client. */
  covers(client: ClientInfo): boolean {
    return this.#clientKeys(client).some(key => this.#isInForce(key));
  }

  /** Whether a ban without an end applies to a client. */
  isPermanentFor(client: ClientInfo): boolean {
    return this.#clientKeys(client).some(key => this.#bans.get(key)?.expiresAtMs === null);
  }

  #clientKeys(client: ClientInfo): string[] {
    const { remoteAddress, claimedAddress = '', mountPoint = '' } = client;
    const names = [...nameKeys(client), ...nameKeys(client, mountPoint)];
    if (this.#prefixes.size === 0) return names;
    return names.concat(this.#networkKeys(remoteAddress), this.#networkKeys(claimedAddress));
  }

  /** The keys of an address's networks, for each prefix length that a ban has. */
  #networkKeys(text: string): string[] {
    const address = parseAddress(text);
    return [...this.#prefixes.keys()].flatMap(prefix => {
      const [bits, length] = prefix.split('/').map(Number);
      return bits === address?.bits ? `address ${networkKey(address, length)}` : [];
    });
  }

  #isInForce(key: string): boolean {
    const ban = this.#bans.get(key);
    if (ban === undefined) return false;
    if (!this.#isOver(ban)) return true;
    void this.#remove(key);
    return false;
  }

  #isOver({ expiresAtMs }: Ban): boolean {
    return expiresAtMs !== null && expiresAtMs <= this.#clock.steadyMs();
  }

  #sweep(): void {
    for (const [key, ban] of this.#bans) if (this.#isOver(ban)) void this.#remove(key);
  }

  #put(key: string, ban: Ban): void {
    this.#bans.set(key, ban);
    if (ban.kind === 'address') this.#countPrefix(ban.value, 1);
  }

  /** Lifts a ban at once. @returns the pending write, or null if the ban was not stored */
  #remove(key: string): Promise<void> | null {
    const ban = this.#bans.get(key);
    if (ban === undefined) return null;
    this.#bans.delete(key);
    if (ban.kind === 'address') this.#countPrefix(ban.value, -1);
    if (!this.#stored.delete(key)) return null;
    for (const watcher of this.#watchers) watcher(key);
    if (this.#table === null) return null;
    const removed = this.#table.put(key, null);
    // Not every caller awaits the write. The engine reports its own failures.
    removed.catch(() => {});
    return removed;
  }

  #countPrefix(network: string, change: 1 | -1): void {
    const { bits, prefix } = parseNetwork(network);
    const key = `${bits}/${prefix}`;
    const count = (this.#prefixes.get(key) ?? 0) + change;
    if (count === 0) this.#prefixes.delete(key);
    else this.#prefixes.set(key, count);
  }
}

/**
 * Returns a function that tests whether the ban applies to a client.
 * @throws RangeError for an invalid address
 */
export function banMatcher({
  kind,
  value,
  mountPoint,
}: BanRequest | Ban): (client: ClientInfo) => boolean {
  if (kind !== 'address') return client => client[kind] === value && isOfTenant(client, mountPoint);
  const network = parseNetwork(value);
  // Comparing the whole bytes of an IPv4 network as text rules out most clients without parsing.
  const start = network.bits === 32 ? value.split(/[./]/, network.prefix >> 3).join('.') : '';
  const has = (address: string): boolean => address.startsWith(start) && liesIn(address, network);
  return ({ remoteAddress, claimedAddress }) =>
    has(remoteAddress) || (claimedAddress !== undefined && has(claimedAddress));
}

/** @throws RangeError for an invalid address */
function keyOf({ kind, value, mountPoint }: BanRequest): string {
  return `${kind} ${kind === 'address' ? parseNetwork(value).key : qualifiedName(value, mountPoint)}`;
}

/** The keys under which a client's identifier and user name are banned in one tenant, or in all. */
function nameKeys({ clientId, username = '' }: ClientInfo, mountPoint?: string): string[] {
  return [`clientId ${clientId}`, `username ${username}`].map(key =>
    qualifiedName(key, mountPoint),
  );
}

/** Moves a ban's mount point into its value. */
function qualified({ mountPoint, ...ban }: Ban): Ban {
  return { ...ban, value: qualifiedName(ban.value, mountPoint) };
}

/** Moves the mount point out of a value that is a qualified name. */
function unqualified<T extends BanRequest>(ban: T): T {
  const [value, mountPoint] = typeof ban.value === 'string' ? splitName(ban.value) : [];
  return mountPoint === undefined ? ban : { ...ban, value, mountPoint };
}
