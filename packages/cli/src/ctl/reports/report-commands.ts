/** The `ctl` commands that report on one topic or one client, as their pages in the dashboard do. */

import {
  type ApiAnswer,
  type ApiItem,
  longestBan,
  offlineDeliveryText,
  throttledText,
  willWithdrawnText,
} from '@godwit/admin/internal';
import type { Ban, RefusalEntry } from '@godwit/broker';
import type { ClientDepartures } from '@godwit/broker/internal';
import { type AdminClient, ApiError, nullIfMissing } from '../admin-client.ts';
import {
  type CtlCommand,
  paging,
  print,
  queryOf,
  type RowPage,
  readList,
  say,
  tenantOption,
  tenantQueryOf,
  withSuspension,
} from '../ctl-command.ts';
import { refusalText } from '../diagnosis-commands.ts';
import { type Row, table } from '../table.ts';
import { problemsCommand } from './problems-command.ts';
import { spanText, valueColumns, withValue } from './retained-text.ts';

interface Items<T> {
  readonly items: readonly T[];
}

type Departures = Omit<ClientDepartures, 'clientId'>;

/** A table with a title; '' if no page has a row. */
function section(title: string, { items, next }: RowPage, columns: readonly string[]): string {
  const rest = typeof next === 'number' ? 'There are more; --all lists them.' : '';
  return items.length === 0 ? rest : `${title}:\n${table(items, columns)}${rest}`.trimEnd();
}

function refusalSection({ items }: Items<RefusalEntry>): string {
  return items.length === 0 ? '' : `Refusals:\n${items.map(refusalText).join('\n')}`;
}

type Presence = ApiItem<'get /offline-clients'>;

/** The presence record of an offline client, if it has one. */
async function presenceOf(
  api: AdminClient,
  { clientId, mountPoint }: { clientId: string; mountPoint?: string },
): Promise<Presence | undefined> {
  const query = { find: clientId, clientId, mountPoint, limit: 1000 };
  const { items } = await api.call('get /offline-clients', { query });
  return items.find(one => one.clientId === clientId && one.sinceMs !== null);
}

/** After a restart of the broker, only a client's presence record still has an ordinary departure. */
function withPresence(recent: Items<Departures>, left: Presence | undefined): Items<Departures> {
  if (left === undefined || recent.items.some(one => one.latest[0].atMs >= Number(left.sinceMs)))
    return recent;
  const latest = [{ atMs: left.sinceMs, reason: left.reason, remoteAddress: left.address }];
  return { items: [{ count: 1, latest } as Departures, ...recent.items] };
}

function departureSection({ items: lists }: Items<Departures>): string {
  const count = lists.reduce((sum, list) => sum + list.count, 0);
  const latest = lists.flatMap(list => list.latest).sort((a, b) => b.atMs - a.atMs);
  const items = latest.map(({ atMs, reason, remoteAddress, isWillWithdrawn }) => ({
    left: new Date(atMs).toISOString(),
    reason: isWillWithdrawn ? `${reason}: ${willWithdrawnText}` : reason,
    address: remoteAddress,
  }));
  return section(`Departures (${latest.length} of ${count})`, { items }, [
    'left',
    'reason',
    'address',
  ]);
}

/** Turns the answer to a caller without the right, or to a filter that the route refuses, into an empty list. */
function noneIfClosed(error: unknown): Items<never> {
  if (error instanceof ApiError && [400, 403].includes(error.status)) return { items: [] };
  throw error;
}

function banText({ kind, value, expiresAtMs, mountPoint }: Ban): string {
  const end = expiresAtMs === null ? 'for ever' : `until ${new Date(expiresAtMs).toISOString()}`;
  return `Banned ${end}, by the ${kind} ${JSON.stringify(value)}${mountPoint ? ` in ${JSON.stringify(mountPoint)}` : ''}.`;
}

function lastMessageRow(message: ApiItem<'get /last-messages'>): Row {
  const bytes = Buffer.from(message.previewBase64, 'base64');
  const isCut = bytes.length < message.payloadBytes;
  // A cut payload may end inside a character.
  const text = new TextDecoder().decode(bytes, { stream: isCut }).replace(/\s+/g, ' ');
  const shown = /[\p{Cc}\uFFFD]/u.test(text) ? `hex ${bytes.toString('hex')}` : text;
  const sent = new Date(message.atMs).toISOString();
  return { ...message, sent, payload: isCut ? `${shown}…` : shown };
}

function stateText(session: ApiAnswer<'get /clients/{clientId}'> | null): string {
  if (session === null) return 'Offline, without a session, so no message is kept for it.';
  const { connection, queuedMessages, inflightMessages } = session;
  const limits = Object.entries(session.limits ?? {})
    .map(pair => pair.join('='))
    .join(' ');
  const state = connection
    ? `Online for ${spanText(connection.connectedSeconds)}, from ${connection.remoteAddress}`
    : 'Offline';
  return [
    `${state}. Messages: ${queuedMessages} waiting, ${inflightMessages} in flight.`,
    connection &&
      queuedMessages > 0 &&
      inflightMessages > 0 &&
      'Messages wait for its acknowledgements. If that lasts, its handler hangs or is too slow.',
    connection?.isThrottled && throttledText,
    limits && `It has its own limits: ${limits}.`,
    !connection && session.subscriptions > 0 && offlineDeliveryText,
    connection?.isSlow && 'It reads too slowly, and so misses QoS 0 messages.',
    session.expirySeconds === 0 &&
      session.subscriptions > 0 &&
      'Its session ends with the connection, so nothing is kept for it while it is offline.',
  ]
    .filter(Boolean)
    .join('\n');
}

const report = (...sections: string[]): void => say(sections.filter(Boolean).join('\n\n'));

export const reportCommands: readonly CtlCommand[] = [
  problemsCommand,
  {
    usage: 'topic <topic>',
    summary: 'its retained value, who sent it, who gets the topic, and who was refused',
    options: paging,
    async run(api, [topic], values) {
      const receivers = await readList(
        api,
        'get /receivers',
        { query: { ...queryOf(values), topic } },
        values,
      );
      const retained = await api
        .call('get /retained/message', { query: { topic } })
        .catch(nullIfMissing);
      const refused = await api.call('get /refused', { query: { topic } });
      if (values.json) return print({ retained, receivers, refused });
      // An open dashboard gets every topic, and would hide that no device does.
      const items = receivers.items.filter(
        ({ name, username }) => !String(name).startsWith(`admin/${String(username)}/`),
      );
      report(
        retained
          ? section('Retained', { items: [withValue(retained)] }, ['qos', ...valueColumns])
          : 'Nothing is retained.',
        section('Who gets it', { ...receivers, items }, [
          'kind',
          'name',
          'username',
          'filter',
          'qos',
          'state',
        ]) ||
          (receivers.missingHomes
            ? 'A home has not answered, so its subscribers are unknown.'
            : 'Nobody subscribes to this topic.'),
        items.some(({ state }) => state === 'offline') ? offlineDeliveryText : '',
        refusalSection(refused),
      );
    },
  },
  {
    usage: 'diagnose <clientId>',
    summary:
      "a client's ban, refusals, takeovers, departures, last messages and subscriptions, connected or not",
    options: [...paging, tenantOption],
    async run(api, [clientId], values) {
      const params = { clientId };
      const tenant = tenantQueryOf(values);
      const session = await api
        .call('get /clients/{clientId}', { params, query: tenant })
        .catch(nullIfMissing);
      const refused = await api.call('get /refused', { query: { clientId, ...tenant } });
      const recent = await api.call('get /departures', { query: { clientId, ...tenant } });
      const left = session?.connection ? undefined : await presenceOf(api, { clientId, ...tenant });
      const departures = withPresence(recent, left);
      const mountPoint = session === null ? tenant.mountPoint : (session.mountPoint ?? '');
      const lastMessages = await api
        .call('get /last-messages', { query: { clientId, mountPoint } })
        .catch(noneIfClosed);
      const last = refused.items.find(one => !one.isTenantUnknown);
      const username = session?.owner ?? left?.username ?? last?.username;
      const address = last?.address ?? departures.items.at(0)?.latest[0].remoteAddress;
      const ban = session?.connection
        ? null
        : await longestBan({ clientId, username, address }, mountPoint, query =>
            api.call('get /bans', { query: { ...query, limit: 1000 } }).catch(noneIfClosed),
          );
      if (
        session === null &&
        ban === null &&
        [refused, departures, lastMessages].every(one => one.items.length === 0)
      ) {
        const where = mountPoint
          ? ` behind the mount point ${JSON.stringify(mountPoint)} ("godwit ctl tenants" lists them)`
          : '';
        const fault = `the client ${JSON.stringify(clientId)} has no session, and no recent refusal or departure${where}`;
        throw new ApiError(
          404,
          `${fault}; for a user or a part of a name, try "godwit ctl refused NAME" or "godwit ctl offline"; an attempt that failed before its login has only an address, and is in "godwit ctl problems"`,
          [],
        );
      }
      const subscriptions = (await readList(
        api,
        'get /clients/{clientId}/subscriptions',
        { params, query: queryOf(values) },
        values,
      ).catch(nullIfMissing)) ?? { items: [] };
      if (values.json)
        return print({ session, ban, refused, departures, lastMessages, subscriptions });
      report(
        stateText(session),
        ban === null ? '' : banText(ban),
        refusalSection(refused),
        departureSection(departures),
        section('Last messages', { items: lastMessages.items.map(lastMessageRow) }, [
          'sent',
          'topic',
          'payloadBytes',
          'payload',
        ]),
        section(
          'Subscriptions',
          { ...subscriptions, items: subscriptions.items.map(withSuspension) },
          ['filter', 'qos'],
        ),
      );
    },
  },
];
