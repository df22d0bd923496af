/**
 * Admits or refuses connections, apart from authentication. It checks connection counts and rates
 * (per address, listener, user name and in total), bans, flapping and load. It only decides and
 * counts; the connection sends the answer.
 */

import { ReasonCode } from '@godwit/protocol';
import { BoundedMap } from '@godwit/runtime/internal';
import type { Table } from '@godwit/storage';
import type { ClientInfo } from '../hooks/hook-types.ts';
import type { LoadMonitor } from '../load/load-monitor.ts';
import type { Metrics } from '../metrics/metrics.ts';
import type { Limits } from '../settings/limits.ts';
import { clientKey, qualifiedName } from '../shares/qualified-name.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import { bucketOf, TokenBucket } from '../time/token-bucket.ts';
import { Bans } from './bans.ts';
import type { Entrance, Ticket } from './entrance.ts';
import { customerKey, parseAddress } from './ip-network.ts';

interface AdmissionContext {
  readonly clock: SteadyClock;
  readonly limits: Limits;
  readonly metrics: Metrics;
  readonly load: LoadMonitor;
  readonly tenants: { readonly exist: boolean };
}

interface Connects {
  sinceMs: number;
  count: number;
}

/** The reasons for ending a connection that lie with the broker or its operator, not with the client. */
const provokingReasons: ReadonlySet<number | null> = new Set([
  ReasonCode.administrativeAction,
  ReasonCode.notAuthorized,
  ReasonCode.implementationSpecificError,
  ReasonCode.quotaExceeded,
  ReasonCode.serverBusy,
  ReasonCode.serverUnavailable,
  ReasonCode.useAnotherServer,
  ReasonCode.serverMoved,
]);

export class Admission {
  readonly bans: Bans;
  readonly #context: AdmissionContext;
  readonly #rate: TokenBucket | null;
  readonly #addressRates: BoundedMap<string, TokenBucket>;
  /** Open connections per address; empty unless they are limited. */
  readonly #addresses: Map<string, number>;
  /** Connected clients per user name and tenant; empty unless they are limited. */
  readonly #usernames: Map<string, number>;
  /** CONNECTs of each client in its current window. */
  readonly #connects: BoundedMap<string, Connects>;

  /** @param bans the table that stores bans; null without an engine */
  constructor(context: AdmissionContext, bans: Table | null) {
    const { clock, limits } = context;
    this.bans = new Bans(clock, limits.bansMax, bans);
    this.#context = context;
    this.#rate = bucketOf(limits.connectsPerSecond, limits.rateBurstMs, clock.monotonicMs());
    this.#addressRates = new BoundedMap(limits.addressesMax);
    this.#addresses = new Map();
    this.#usernames = new Map();
    this.#connects = new BoundedMap(limits.flappingClientsMax);
  }

  /** Counts a new connection. @returns null if it must be closed without an answer */
  arrive(remoteAddress: string, entrance: Entrance): Ticket | null {
    const { limits, metrics } = this.#context;
    const { connectionsPerAddressMax, connectsPerSecondPerAddress } = limits;
    const isCounted = connectionsPerAddressMax > 0 || connectsPerSecondPerAddress > 0;
    const address = isCounted ? parseAddress(remoteAddress) : null;
    const addressKey = address === null ? '' : customerKey(address);
    if (entrance.connections >= entrance.connectionsMax) {
      metrics.connectionsRefusedListener += 1;
      return null;
    }
    const fromThere = this.#addresses.get(addressKey) ?? 0;
    if (connectionsPerAddressMax > 0 && addressKey !== '') {
      if (fromThere >= connectionsPerAddressMax) {
        metrics.connectionsRefusedAddress += 1;
        return null;
      }
      this.#addresses.set(addressKey, fromThere + 1);
    }
    entrance.connections += 1;
    const refusal = this.#refusal(remoteAddress, addressKey, entrance);
    if (refusal === 0 && addressKey === '') return entrance.plainTicket;
    return { entrance, addressKey, refusal };
  }

  /** Stops counting a closed connection. */
  leave({ entrance, addressKey }: Ticket): void {
    entrance.connections -= 1;
    release(this.#addresses, addressKey);
  }

  /**
   * Whether a lack of memory keeps a client out.
   * @param hasBacklog whether messages wait in the client's session, so that it comes to free memory
   */
  isBusyFor(hasBacklog: () => boolean): boolean {
    const isBusy = this.#context.load.lacksOnlyMemory && !hasBacklog();
    if (isBusy) this.#context.metrics.connectsRefusedBusy += 1;
    return isBusy;
  }

  /** Whether a client is banned by its identifier, or by the user name or address it claims. */
  isBanned({ clientId, username, claimedAddress }: ClientInfo): boolean {
    const { bans } = this;
    const isBanned =
      bans.hasName('clientId', clientId) ||
      (claimedAddress !== undefined && bans.hasAddress(claimedAddress)) ||
      (username !== undefined && bans.hasName('username', username));
    if (isBanned) this.#context.metrics.connectsRefusedBanned += 1;
    return isBanned;
  }

  /**
   * Makes the last checks on an authenticated client, and counts it until {@link exit}.
   * @param isTakeover the client replaces a connection with the same identifier and user
   * @returns the reason code of the refusal; 0 if the client may connect
   */
  enter(client: ClientInfo, isTakeover: boolean): number {
    const { limits, metrics } = this.#context;
    // Authentication may have changed the user name.
    const isUserBanned =
      client.username !== undefined && this.bans.hasName('username', client.username);
    if (isUserBanned || this.bans.inTenant(client) !== undefined) {
      metrics.connectsRefusedBanned += 1;
      return ReasonCode.banned;
    }
    if (this.#isFlapping(client)) return ReasonCode.banned;
    const { connectionsPerUsernameMax } = limits;
    if (connectionsPerUsernameMax === 0 || client.username === undefined) return 0;
    const user = qualifiedName(client.username, client.mountPoint);
    const count = this.#usernames.get(user) ?? 0;
    if (count - (isTakeover ? 1 : 0) >= connectionsPerUsernameMax) {
      metrics.connectionsRefusedUsername += 1;
      this.#excuseConnect(client);
      return ReasonCode.quotaExceeded;
    }
    this.#usernames.set(user, count + 1);
    return 0;
  }

  /**
   * Stops counting a client that has disconnected.
   * @param reasonCode the broker's reason for the end; null if the client sent DISCONNECT
   */
  exit(client: ClientInfo, reasonCode: number | null): void {
    const { username, mountPoint } = client;
    if (username !== undefined) release(this.#usernames, qualifiedName(username, mountPoint));
    if (provokingReasons.has(reasonCode)) this.#excuseConnect(client);
  }

  /** Takes one CONNECT off a client's count for flapping, because the broker makes it try again. */
  #excuseConnect(client: ClientInfo): void {
    const connects = this.#connects.get(clientKey(client));
    if (connects !== undefined && connects.count > 0) connects.count -= 1;
  }

  #refusal(remoteAddress: string, addressKey: string, { rate }: Entrance): number {
    const { metrics, load } = this.#context;
    if (this.bans.hasAddress(remoteAddress)) {
      metrics.connectsRefusedBanned += 1;
      return ReasonCode.banned;
    }
    if (load.state !== 'normal' && !load.lacksOnlyMemory) {
      metrics.connectsRefusedBusy += 1;
      return ReasonCode.serverBusy;
    }
    const nowMs = this.#context.clock.monotonicMs();
    // Check the address first, so that its refused attempts do not use up the shared rates.
    const isWithin =
      this.#takeOfAddress(addressKey, nowMs) &&
      (rate === null || rate.tryTake(nowMs)) &&
      (this.#rate === null || this.#rate.tryTake(nowMs));
    if (isWithin) return 0;
    metrics.connectsRefusedRate += 1;
    return ReasonCode.connectionRateExceeded;
  }

  #takeOfAddress(addressKey: string, nowMs: number): boolean {
    const { connectsPerSecondPerAddress, rateBurstMs } = this.#context.limits;
    if (addressKey === '' || connectsPerSecondPerAddress === 0) return true;
    const create = (): TokenBucket =>
      new TokenBucket(connectsPerSecondPerAddress, rateBurstMs, nowMs);
    return this.#addressRates.of(addressKey, create).tryTake(nowMs);
  }

  /** Counts a CONNECT, and bans the client for a while if it connects too often. */
  #isFlapping(client: ClientInfo): boolean {
    const { clock, limits, metrics, tenants } = this.#context;
    const { flappingConnectsMax, flappingWindowSeconds, flappingBanSeconds } = limits;
    if (flappingConnectsMax === 0) return false;
    const nowMs = clock.monotonicMs();
    const connects = this.#connects.of(clientKey(client), () => ({ sinceMs: nowMs, count: 0 }));
    if (nowMs - connects.sinceMs >= flappingWindowSeconds * 1000) {
      connects.sinceMs = nowMs;
      connects.count = 0;
    }
    connects.count += 1;
    if (connects.count <= flappingConnectsMax) return false;
    metrics.clientsFlapping += 1;
    if (this.bans.isFull) return true;
    const reason = `connected ${connects.count} times in ${flappingWindowSeconds} s`;
    const mountPoint = tenants.exist ? (client.mountPoint ?? '') : undefined;
    const seconds = flappingBanSeconds;
    this.bans.add({ kind: 'clientId', value: client.clientId, seconds, reason, mountPoint });
    connects.count = 0;
    return true;
  }
}

function release(counts: Map<string, number>, key: string): void {
  const count = counts.get(key);
  if (count === undefined) return;
  if (count === 1) counts.delete(key);
  else counts.set(key, count - 1);
}
