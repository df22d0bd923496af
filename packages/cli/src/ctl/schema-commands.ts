/** The `ctl` commands for the schemas that check payloads. */
import { schemaKeys } from '@godwit/admin/schema-keys';
import { ExitCode } from '../exit-code.ts';
import { UsageError } from '../usage-error.ts';
import { type CtlCommand, listing, option, print, say } from './ctl-command.ts';
import { inputText } from './input-text.ts';

export const schemaCommands: readonly CtlCommand[] = [
  listing({
    usage: 'schemas',
    summary: 'the schemas in force; the first whose filter matches a topic applies',
    route: 'get /schemas',
    columns: ['name', 'filter', 'onMismatch', 'source'],
    row: ({ isStored, ...row }) => ({ ...row, source: isStored ? 'stored' : 'file' }),
  }),
  {
    usage: 'set-schema <name> <filter> <file>',
    summary: 'stores or replaces a JSON Schema (- for a pipe) for the topics of a filter',
    options: [
      option('--mark', 'deliver a message that does not match, with the property schema-error'),
      option('--disconnect', 'refuse it, and close the connection of an MQTT 3 publisher'),
      option(
        '--bytes-max <bytes>',
        `larger payloads do not match; ${schemaKeys.bytesMax.default} by default`,
      ),
    ],
    async run(api, [name, filter, file], { mark, disconnect, bytesMax, json }) {
      if (mark && disconnect) throw new UsageError('expected either --mark or --disconnect');
      const document = {
        filter,
        schema: await inputText(file),
        ...(mark && { onMismatch: 'mark' }),
        ...(disconnect && { onMismatch: 'disconnect' }),
        ...(bytesMax && { bytesMax: /^\d+$/.test(`${bytesMax}`) ? Number(bytesMax) : bytesMax }),
      };
      const outcome = await api.call('put /schemas/{name}', { params: { name }, body: document });
      if (json !== undefined) print(outcome);
    },
  },
  {
    usage: 'test-schema <name> <payload>',
    summary: 'prints the first error of a payload (- for a pipe); exit code 1 if it has one',
    async run(api, [name, text], { json }) {
      const payload = text === '-' ? await inputText(text) : text;
      const answer = await api.call('post /schemas/{name}/test', {
        params: { name },
        body: { payload },
      });
      const { error } = answer;
      if (json !== undefined) print(answer);
      else say(error?.replace(/\p{Cc}/gu, '�') ?? 'matches');
      return error === null ? ExitCode.success : ExitCode.failure;
    },
  },
  {
    usage: 'remove-schema <name>',
    summary: 'removes a stored schema',
    async run(api, [name], { json }) {
      const outcome = await api.call('delete /schemas/{name}', { params: { name } });
      if (json !== undefined) print(outcome);
    },
  },
];
