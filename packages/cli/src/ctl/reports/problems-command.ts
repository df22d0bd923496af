/** `godwit ctl problems`: the whole record of events as one list. */
import {
  type ApiAnswer,
  type ApiItem,
  alarmCourse,
  lostAdvice,
  lostConnections,
  lostText,
} from '@godwit/admin/internal';
import type { ClientDepartures } from '@godwit/broker/internal';
import { type AdminClient, ApiError } from '../admin-client.ts';
import { type CtlCommand, option, print, queryOf, say } from '../ctl-command.ts';
import { entryText, refusalText } from '../diagnosis-commands.ts';

const timeText = (atMs: number): string => new Date(atMs).toISOString();

/** Resolves with null if the broker is too old to record its alarms. */
export function alarmHistory(
  api: AdminClient,
  query = {},
): Promise<ApiAnswer<'get /alarms/history'> | null> {
  return api.call('get /alarms/history', { query }).catch(error => {
    if (error instanceof ApiError && error.status === 404) return null;
    throw error;
  });
}

function alarmText(alarm: ApiItem<'get /alarms/history'>): string {
  const { lastAtMs, severity, name, code = name, message, nextStep } = alarm;
  const head = [timeText(lastAtMs), severity, code, ...alarmCourse(alarm, timeText)].join('  ');
  return entryText([head, message, ...(nextStep ? [`Next step: ${nextStep}`] : [])]);
}

function lostEntries(client: ClientDepartures): { atMs: number; text: string }[] {
  // A home of an older version also lists the clients that have lost no connection.
  return lostConnections(client)
    .slice(0, 1)
    .map(({ atMs, remoteAddress }) => {
      const head = `${timeText(atMs)}  lost  ${client.clientId}  from ${remoteAddress}`;
      return { atMs, text: entryText([head, `The client ${lostText(client)}.`, lostAdvice]) };
    });
}

export const problemsCommand: CtlCommand = {
  usage: 'problems',
  summary: 'what went wrong, also before a restart: alarms, refusals, drops and lost connections',
  options: [option('--limit <count>', 'items at most from each list; 100 by default')],
  async run(api, _, values) {
    const query = queryOf(values);
    const alarms = await alarmHistory(api, query);
    if (alarms === null)
      throw new Error(
        'this broker is too old to keep a record of events; try "godwit ctl refused"',
      );
    const refused = await api.call('get /refused', { query });
    const lost = await api.call('get /departures', {
      query: {
        ...query,
        lost: true,
      },
    });
    if (values.json) return print({ alarms, refused, lost });
    const entries = [
      ...alarms.items.map(one => ({ atMs: one.lastAtMs, text: alarmText(one) })),
      ...refused.items.map(one => ({ atMs: one.lastAtMs, text: refusalText(one) })),
      ...lost.items.flatMap(lostEntries),
    ].sort((a, b) => b.atMs - a.atMs);
    say(entries.map(({ text }) => text).join('\n') || 'no problems are recorded');
    if ([alarms, refused, lost].some(({ next }) => next !== null))
      process.stderr.write('there are more: raise --limit, or search with "godwit ctl refused"\n');
  },
};
