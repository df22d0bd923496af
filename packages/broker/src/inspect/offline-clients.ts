/** Lists the clients that are away, from their sessions, and from their presence records or recent departures. */

import { clientOfRecord, presenceMarker, topicPartOf } from '../presence/presence-record.ts';
import { walkRecords } from '../presence/walk-records.ts';
import { clientKey, isOfTenant, tenantOf } from '../shares/qualified-name.ts';
import { adminClientPrefix } from '../shares/share-map.ts';
import type { InspectContext } from './inspect-context.ts';
import { TopItems } from './top-items.ts';

export interface OfflineClient {
  readonly clientId: string;
  readonly mountPoint?: string | undefined;
  readonly username: string | null;
  readonly address: string | null;
  /** The wall time at which it left; null if it left before this run and has no presence record. */
  readonly sinceMs: number | null;
  readonly reason: string | null;
  readonly hasSession: boolean;
}

export interface OfflineQuery {
  readonly limit: number;
  /** Only the clients of this tenant. */
  readonly mountPoint?: string | undefined;
  /** Only the clients with exactly this identifier. */
  readonly clientId?: string | undefined;
  /** Part of the client identifier, user name, mount point or address, in any case. */
  readonly find?: string | undefined;
  /** Begins with the client that left last, instead of the one that left first. */
  readonly descending?: boolean | undefined;
  /** Only the clients for which this returns true are listed and counted. */
  readonly isWanted?: ((client: OfflineClient) => boolean) | undefined;
}

export interface OfflineClients {
  readonly items: readonly OfflineClient[];
  readonly total: number;
  /** False if another home has not sent its presence records in time. */
  readonly isWhole: boolean;
}

/** Sessions that are looked at before other work gets a turn. */
const sessionsAtOnce = 5000;
const timeoutMs = 1000;

export async function offlineClients(
  context: InspectContext,
  { limit, find = '', descending = false, isWanted, mountPoint, clientId: only }: OfflineQuery,
): Promise<OfflineClients> {
  const { sessions, retained, clock } = context;
  const first = new TopItems<OfflineClient>(one => one.sinceMs ?? 0, descending, limit);
  const part = find.toLowerCase();
  const hasPart = (text: string | null | undefined): boolean =>
    text?.toLowerCase().includes(part) === true;
  let total = 0;
  const add = (one: OfflineClient): void => {
    if (part !== '' && ![one.clientId, one.username, one.address, one.mountPoint].some(hasPart))
      return;
    if ((only ?? one.clientId) !== one.clientId) return;
    if (!isOfTenant(one, mountPoint) || isWanted?.(one) === false) return;
    total += 1;
    first.add(one);
  };
  const recorded = new Set<object>();
  const addRecord: Parameters<typeof walkRecords>[1] = (_, record) => {
    if (record === null) return;
    const { clientid: clientId, username = null, ipaddress: address, reason = null } = record;
    // Versions up to 0.6.0 stored no mount point with a record.
    const session = sessions.named(clientKey(clientOfRecord(record)));
    if (session?.isConnected || session?.departure || record.online) return;
    if (session !== undefined) recorded.add(session);
    add({
      clientId,
      ...tenantOf(clientOfRecord(record)),
      username,
      address,
      sinceMs: record.ts,
      reason,
      hasSession: session !== undefined,
    });
  };
  const isWhole =
    retained.get(presenceMarker) === undefined ||
    (await walkRecords(context, addRecord, { timeoutMs, topicEnd: topicPartOf(only ?? '') }));
  let seen = 0;
  for (const session of sessions.values()) {
    seen += 1;
    if (seen % sessionsAtOnce === 0) await new Promise<void>(next => clock.defer(next));
    const { clientId, owner, departure, isConnected } = session;
    if (isConnected || (only ?? clientId) !== clientId || recorded.has(session)) continue;
    if (clientId.startsWith(adminClientPrefix)) continue;
    const {
      username = owner,
      remoteAddress: address = null,
      atMs: sinceMs = null,
      reason = null,
    } = departure ?? {};
    add({ clientId, ...tenantOf(session), username, address, sinceMs, reason, hasSession: true });
  }
  if (context.presence === null) for (const one of departedClients(context)) add(one);
  return { items: first.items(), total, isWhole };
}

/** Yields the clients that have left recently, and have no session. */
function* departedClients({
  departures,
  sessions,
  homes,
}: InspectContext): Generator<OfflineClient, void, undefined> {
  for (const one of departures.lastOfEach()) {
    const { clientId, mountPoint = '', username, remoteAddress, atMs, reason } = one;
    // The client of a share that has moved may be connected to another home.
    if (homes?.owns(clientId) === false || clientId.startsWith(adminClientPrefix)) continue;
    if (sessions.find(clientId, mountPoint) !== undefined) continue;
    const left = { address: remoteAddress, sinceMs: atMs, reason };
    yield { clientId, ...tenantOf(one), username, ...left, hasSession: false };
  }
}
