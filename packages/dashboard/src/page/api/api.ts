/** One function for each HTTP API call that the dashboard makes. */

import type { ImportAnswer } from '@godwit/admin';
import type { OfflineClient, PresenceRecord } from '@godwit/broker';
import type { ClientDepartures, ReceiverInfo, RecordedAlarm } from '@godwit/broker/internal';
import type { Query } from '../format/query.ts';
import type {
  Alarm,
  Attribute,
  AuditEntry,
  Ban,
  ConfigReport,
  ConfigValue,
  Explanation,
  Group,
  InflightMessage,
  Limit,
  Me,
  Member,
  Page,
  QueuedMessage,
  RefusedAnswer,
  RetainedPreview,
  RetainedSummary,
  Sample,
  Session,
  Status,
  Subscription,
  TopicLevel,
  User,
  UserRights,
} from './answers.ts';
import { nullIfMissing, request } from './request.ts';

/**
 * A name as a part of a path. URLs drop `.` and `..`, and proxies decode and merge slashes, so the API
 * takes such names in base64url after `@name=`.
 */
export function pathSegment(name: string): string {
  if (!/^\.\.?$|^@|[/\\]/.test(name)) return encodeURIComponent(name);
  const bytes = Array.from(new TextEncoder().encode(name), byte => String.fromCharCode(byte));
  return `@name=${btoa(bytes.join('')).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')}`;
}

/** A session can end between the request for it and the requests for its lists. */
const emptyIfMissing = (error: unknown): Page<never> =>
  nullIfMissing(error) ?? { items: [], next: null };

const client = (clientId: string): string => `/clients/${pathSegment(clientId)}`;

export const api = {
  me: () => request<Me>('GET', '/me'),
  signIn: (username: string, password: string) =>
    request<Me>('POST', '/login', { body: { username, password } }),
  changePassword: (oldPassword: string, newPassword: string) =>
    request<void>('PUT', '/me/password', { body: { oldPassword, newPassword } }),
  signOut: () => request<void>('POST', '/logout'),

  status: (signal?: AbortSignal) => request<Status>('GET', '/status', { signal }),
  config: (signal?: AbortSignal) =>
    request<{ items: readonly ConfigValue[] }>('GET', '/config/values', { signal }),
  checkConfig: (signal?: AbortSignal) => request<ConfigReport>('GET', '/config/check', { signal }),
  reloadConfig: () => request<ConfigReport>('POST', '/config/reload'),
  limits: (signal?: AbortSignal) =>
    request<{ items: readonly Limit[] }>('GET', '/limits', { signal }),
  /** Changes a limit until the next reload. `name` has no `limits.` prefix. */
  setLimit: (name: string, value: number) =>
    request<void>('PATCH', '/limits', { body: { [name]: value } }),

  endDrain: () => request<unknown>('DELETE', '/drain'),

  stats: () => request<{ items: readonly Sample[] }>('GET', '/stats'),
  alarms: (signal?: AbortSignal) =>
    request<{ items: readonly Alarm[] }>('GET', '/alarms', { signal }),
  alarmHistory: (query: Query, signal?: AbortSignal) =>
    request<Page<RecordedAlarm>>('GET', '/alarms/history', { query, signal }),
  audit: (query: Query, signal?: AbortSignal) =>
    request<Page<AuditEntry>>('GET', '/audit', { query, signal }),

  clients: (query: Query, signal?: AbortSignal) =>
    request<Page<Session>>('GET', '/clients', { query, signal }),
  offlineClients: (query: Query, signal?: AbortSignal) =>
    request<Page<OfflineClient>>('GET', '/offline-clients', { query, signal }),
  /** Null if the client has no session. */
  client: (id: string, signal?: AbortSignal) =>
    request<Session>('GET', client(id), { signal }).catch(nullIfMissing),
  queue: (id: string, limit: number, signal?: AbortSignal) =>
    request<Page<QueuedMessage>>('GET', `${client(id)}/queue`, { query: { limit }, signal }).catch(
      emptyIfMissing,
    ),
  inflight: (id: string, limit: number, signal?: AbortSignal) =>
    request<Page<InflightMessage>>('GET', `${client(id)}/inflight`, {
      query: { limit },
      signal,
    }).catch(emptyIfMissing),
  clientSubscriptions: (id: string, query: Query, signal?: AbortSignal) =>
    request<Page<Subscription>>('GET', `${client(id)}/subscriptions`, { query, signal }).catch(
      emptyIfMissing,
    ),
  attributes: (id: string, signal?: AbortSignal) =>
    request<{ items: readonly Attribute[] }>('GET', `${client(id)}/attributes`, { signal }),
  /** A null value removes the attribute. */
  setAttribute: (id: string, path: string, value: string | null) =>
    request<void>('PATCH', `${client(id)}/attributes`, { body: { [path]: value } }),
  disconnect: (id: string) => request<void>('DELETE', `${client(id)}/connection?notify=false`),
  endSession: (id: string) => request<void>('DELETE', `${client(id)}?notify=false`),

  subscriptions: (query: Query, signal?: AbortSignal) =>
    request<Page<Subscription>>('GET', '/subscriptions', { query, signal }),

  groups: (query: Query, signal?: AbortSignal) =>
    request<Page<Group>>('GET', '/groups', { query, signal }),
  members: (query: Query, signal?: AbortSignal) =>
    request<Page<Member>>('GET', '/groups/members', { query, signal }),

  topics: (query: Query, signal?: AbortSignal) =>
    request<Page<TopicLevel>>('GET', '/retained/tree', { query, signal }),
  /** @param reserved top levels with a `$` whose topics are searched too */
  async findRetained(
    { search, inPayloads }: { readonly search: string; readonly inPayloads?: boolean },
    reserved: readonly string[],
    limit: number,
    signal?: AbortSignal,
  ): Promise<readonly RetainedPreview[]> {
    const pages = await Promise.all(
      ['#', ...reserved.map(name => `${name}/#`)].map(filter =>
        request<Page<RetainedSummary & { payloadBase64?: string }>>('GET', '/retained', {
          query: {
            filter,
            [inPayloads && filter === '#' ? 'find' : 'search']: search,
            limit,
            payloads: true,
          },
          signal,
        }),
      ),
    );
    return pages.flatMap(({ items }) =>
      items.map(({ payloadBase64 = '', ...rest }) => ({ ...rest, previewBase64: payloadBase64 })),
    );
  },
  clearRetained: (filter: string, dryRun: boolean) =>
    request<{ removed: number }>('DELETE', '/retained', { query: { filter, dryRun } }),
  /** Null where nothing is retained. A payload above 8 KiB is left out. */
  retained: (topic: string, signal?: AbortSignal) =>
    request<Page<RetainedSummary & { payloadBase64?: string }>>('GET', '/retained', {
      query: { filter: topic, payloads: true },
      signal,
    }).then(({ items }) => items.find(one => one.topic === topic) ?? null),
  listRetained: (query: Query) => request<Page<RetainedSummary>>('GET', '/retained', { query }),
  receivers: (query: Query, signal?: AbortSignal) =>
    request<Page<ReceiverInfo>>('GET', '/receivers', { query, signal }),
  departures: (query: Query, signal?: AbortSignal) =>
    request<Page<ClientDepartures>>('GET', '/departures', { query, signal }),
  /** Null if the client has no presence record. */
  async presence(id: string, signal?: AbortSignal): Promise<PresenceRecord | null> {
    const filter = `$presence/${id.replace(/[+#%\p{Cc}\p{NChar}]/gu, encodeURIComponent)}`;
    const query = { filter, payloads: true };
    const { items } = await request<Page<{ payloadBase64?: string }>>('GET', '/retained', {
      query,
      signal,
    });
    const bytes = Uint8Array.from(atob(items[0]?.payloadBase64 ?? ''), text => text.charCodeAt(0));
    return bytes.length === 0 ? null : JSON.parse(new TextDecoder().decode(bytes));
  },
  removeRetained: (topics: readonly string[]) =>
    request<{ removed: number; copies: readonly object[] }>('POST', '/retained/remove', {
      body: { topics },
    }),
  restoreRetained: (copies: readonly object[]) =>
    request<{ restored: number; refused: readonly { topic: string; reason: string }[] }>(
      'POST',
      '/retained/restore',
      { body: { copies } },
    ),

  users: (query: Query, signal?: AbortSignal) =>
    request<Page<User> & { hasStore: boolean }>('GET', '/users', { query, signal }),
  addUser: (user: object) => request<object>('POST', '/users', { body: user }),
  async user(name: string): Promise<User & { etag: string }> {
    let etag = '';
    const onHeaders = (headers: Headers): void => {
      etag = headers.get('etag') ?? '*';
    };
    return { ...(await request<User>('GET', `/users/${pathSegment(name)}`, { onHeaders })), etag };
  },
  /** Fields that `change` lacks stay as they are. With `etag`, the user must not have changed since. */
  changeUser: (name: string, change: object, etag = '*') =>
    request<object>('PATCH', `/users/${pathSegment(name)}`, {
      body: change,
      headers: { 'if-match': etag },
    }),
  rights: (name: string, signal?: AbortSignal) =>
    request<UserRights>('GET', `/users/${pathSegment(name)}/rights`, { signal }),
  revokeCertificate: (name: string, fingerprint: string) =>
    request<object>('DELETE', `/users/${pathSegment(name)}/certificates`, {
      query: { fingerprint },
    }),
  importUsers: (body: object) => request<ImportAnswer>('POST', '/users-csv', { body }),
  exportUsers: () => request<{ csv: string }>('GET', '/users-csv'),
  removeUser: (name: string) => request<void>('DELETE', `/users/${pathSegment(name)}`),

  bans: (query: Query, signal?: AbortSignal) =>
    request<Page<Ban>>('GET', '/bans', { query, signal }),
  /** Without `seconds`, the ban is permanent. */
  ban: (ban: Omit<Ban, 'expiresAtMs'> & { seconds: number | undefined }) =>
    request<{ disconnected: number }>('POST', '/bans', { body: ban }),
  unban: ({ kind, value }: Ban) => request<void>('DELETE', '/bans', { query: { kind, value } }),

  refused: (query: Query, signal?: AbortSignal) =>
    request<Page<RefusedAnswer>>('GET', '/refused', { query: { ...query, missing: true }, signal }),
  explain: (question: object) => request<Explanation>('POST', '/explain', { body: question }),
};
