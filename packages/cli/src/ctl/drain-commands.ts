/** Draining a broker, or one node of a cluster, before maintenance. */
import type { DrainAnswer } from '@godwit/admin';
import type { ApiBody } from '@godwit/admin/internal';
import { systemClock } from '@godwit/runtime';
import { UsageError } from '../usage-error.ts';
import type { AdminClient } from './admin-client.ts';
import {
  type CtlCommand,
  type CtlValues,
  listing,
  option,
  print,
  queryOf,
  say,
  userInput,
} from './ctl-command.ts';

const pollMs = 1_000;
const nodeOption = option('--node <name>', 'the node, in a cluster');

/** Prints the progress until no client is left to disconnect at `node`, or at any node. */
export async function followDrain(api: AdminClient, node?: string): Promise<DrainAnswer[]> {
  for (;;) {
    const { items } = await api.call('get /drain');
    const states = items.filter(item => node === undefined || item.node === node);
    const pending = states.reduce((sum, state) => sum + state.pending, 0);
    if (pending === 0) return states;
    process.stderr.write(`clients to disconnect: ${pending}\n`);
    await new Promise<void>(resolve => systemClock.after(pollMs, resolve));
  }
}

/** A drain empties a node's ports, but its homes also have clients at the other nodes. */
async function homesNote(api: AdminClient, node: string | undefined): Promise<string> {
  if (node === undefined) return '';
  const cluster = await api.call('get /cluster');
  if (!cluster?.nodes.some(({ name, role }) => name === node && role === 'home')) return '';
  return `\nNode ${node} still runs a home. Stopping the node hands it over, and that home's clients reconnect once.`;
}

function numberOf(flag: string, text: CtlValues[string]): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d+(\.\d+)?$/.test(String(text))) return Number(text);
  throw new UsageError(`${flag} is ${JSON.stringify(text)}; expected a number`);
}

export const drainCommands: readonly CtlCommand[] = [
  {
    usage: 'drain',
    summary: 'keeps new clients out, and disconnects clients gradually',
    options: [
      nodeOption,
      option('--rate <count>', 'clients per second; 100 by default'),
      option('--percent <share>', 'share of the clients to disconnect; 100 by default'),
      option('--to <host:port>', 'redirect MQTT 5.0 clients to this server'),
      option('--permanent', 'send 0x9D (server moved) instead of 0x9C (use another server)'),
      option('--silent', 'close connections without a DISCONNECT packet'),
      option('--detach', 'do not wait for the end'),
    ],
    async run(api, _, values) {
      if (values.silent && (values.to ?? values.permanent) !== undefined) {
        throw new UsageError('--silent sends no packet, so it excludes --to and --permanent');
      }
      const node = values.node as string | undefined;
      const body = {
        node,
        rate: numberOf('--rate', values.rate),
        percent: numberOf('--percent', values.percent),
        serverReference: userInput(values.to),
        isPermanent: userInput(values.permanent),
        // Without either option, the server follows its `shutdown.notify`.
        notify: values.silent ? false : userInput(values.permanent),
      } satisfies ApiBody<'put /drain'>;
      const started = await api.call('put /drain', { body });
      if (values.detach) return values.json ? print(started) : undefined;
      const items = await followDrain(api, node);
      if (!items[0]?.isDraining) throw new Error('the drain was ended by undrain or a restart');
      if (values.json) return print({ items });
      return say(
        `drained; clients left: ${items[0].clients}. "godwit ctl undrain" or a restart admits new ones.${await homesNote(api, node)}`,
      );
    },
  },
  {
    usage: 'undrain',
    summary: 'ends a drain and admits clients again',
    options: [nodeOption],
    async run(api, _, values) {
      await api.call('delete /drain', { query: queryOf(values) });
    },
  },
  listing({
    usage: 'drains',
    summary: 'clients and the progress of a drain, for each node',
    route: 'get /drain',
    columns: ['node', 'draining', 'clients', 'pending'],
    row: item => ({ ...item, draining: item.isDraining }),
  }),
];
