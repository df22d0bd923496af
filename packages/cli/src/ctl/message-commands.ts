/** The `ctl` commands for retained messages, publishing, events and traces. */

import {
  type CtlCommand,
  type CtlValues,
  listing,
  option,
  paging,
  print,
  queryOf,
  readList,
  say,
  tenantOption,
  userInput,
} from './ctl-command.ts';
import { removalOptions, removeMany } from './remove-many.ts';
import { valueColumns, withValue } from './reports/retained-text.ts';

export const messageCommands: readonly CtlCommand[] = [
  listing({
    usage: 'retained [filter]',
    summary: 'retained messages; --values adds their age, publisher and value',
    route: 'get /retained',
    argument: 'filter',
    columns: ({ values }: CtlValues) => [
      'topic',
      'qos',
      'payloadBytes',
      ...(values ? valueColumns : []),
    ],
    options: [
      ...paging,
      option('--search <text>', 'part of the topic, in any case'),
      option('--find <text>', 'part of the topic or the payload, in any case'),
      option('--values', 'adds the age, the publisher and the value'),
    ],
    query: ({ values, ...rest }) => queryOf({ ...rest, payloads: values }),
    row: withValue,
  }),
  listing({
    usage: 'tree [prefix]',
    summary: 'child topic levels that have retained messages',
    route: 'get /retained/tree',
    argument: 'prefix',
    columns: ['name', 'below', 'qos', 'payloadBytes'],
    options: paging,
    row: ({ message, ...row }) => ({ ...row, ...message }),
  }),
  {
    usage: 'message <topic>',
    summary: 'the payload of a retained message, as it is; --json: all of it',
    async run(api, [topic], { json }) {
      const message = await api.call('get /retained/message', { query: { topic } });
      if (json !== undefined) print(message);
      else process.stdout.write(Buffer.from(message.payloadBase64, 'base64'));
    },
  },
  {
    usage: 'unretain <topic>',
    summary: 'removes a retained message; with + or #, all that match, after asking',
    options: removalOptions,
    async run(api, [filter], values) {
      const remove = async (topic: string): Promise<boolean> => {
        await api.call('delete /retained/message', { query: { topic } });
        return true;
      };
      if (!/[+#]/.test(filter) && !values.dryRun) return void (await remove(filter));
      const { items } = await readList(api, 'get /retained', { query: { filter } }, { all: true });
      const names = items.map(({ topic }) => topic);
      const removeMatching = async (): Promise<number> =>
        (await api.call('delete /retained', { query: { filter } })).removed;
      await removeMany({ what: 'retained messages', names, remove, removeMatching }, values);
    },
  },
  {
    usage: 'publish <topic> <payload>',
    summary: 'publishes a text',
    options: [option('--qos <qos>'), option('--retain')],
    async run(api, [topic, payload], { qos = '0', retain }) {
      const message = { topic, payload, qos: userInput(Number(qos)), retain: retain !== undefined };
      await api.call('post /messages', { body: message });
    },
  },
  {
    usage: 'events',
    summary: 'what clients do, as it happens, a line each',
    async run(api) {
      for await (const event of api.events('get /events')) say(JSON.stringify(event));
    },
  },
  {
    usage: 'trace',
    summary: 'packets of clients, or of a topic, a line each',
    options: [
      option('--client-id <id>'),
      tenantOption,
      option('--username <name>'),
      option('--address <address>'),
      option('--topic <filter>'),
      option('--packets <count>'),
      option('--seconds <count>'),
    ],
    async run(api, _, values) {
      for await (const event of api.events('get /trace', queryOf(values)))
        say(JSON.stringify(event));
    },
  },
];
