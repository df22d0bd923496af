/** `godwit flow test`: shows what a flow makes of a sample message. It needs no running server. */
import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { tryDecoding } from '@godwit/flows';
import type { QoS } from '@godwit/protocol';
import { systemClock } from '@godwit/runtime';
import { loadConfig } from '@godwit/server';
import { Command } from 'commander';
import { append } from '../arguments/append.ts';
import { qos } from '../arguments/numbers.ts';
import type { CliCommand } from '../cli-command.ts';
import { assignments, print, say } from '../ctl/ctl-command.ts';
import { ExitCode } from '../exit-code.ts';
import { UsageError } from '../usage-error.ts';

interface Values {
  readonly config?: string;
  readonly set?: readonly string[];
  readonly topic: string;
  readonly qos: QoS;
  readonly retain?: boolean;
  readonly user?: readonly string[];
  readonly birth?: string;
  readonly json?: boolean;
}

export function flowCommand(): CliCommand {
  const parser = new Command('godwit flow')
    .description('Tries the flows of a configuration. For a running server, see godwit ctl flows.')
    .helpOption('--help', 'show this')
    .helpCommand(false);
  let chosen = async (): Promise<number> => parser.help();
  parser
    .command('test')
    .description('shows what a flow makes of a message; exit code 1 if it would not be sent')
    .argument('<flow>', 'name of the flow')
    .argument('<payload>', 'payload of the message; - reads it from standard input')
    .option('-c, --config <file>', 'configuration in TOML')
    .option('--set <key=value>', 'one key of the configuration; repeatable', append)
    .requiredOption('-t, --topic <topic>', 'topic of the message')
    .option('-q, --qos <qos>', 'QoS of the message', qos, 0 as QoS)
    .option('-r, --retain', 'the message is retained')
    .option('--user <name=value>', 'a user property; repeatable', append)
    .option('--birth <file>', 'Sparkplug: the payload of the birth that names the metrics')
    .option('--json', 'print the result as JSON')
    .action((name: string, payload: string, values: Values) => {
      chosen = () => test(name, payload, values);
    });
  return { parser, run: () => chosen() };
}

async function test(name: string, text: string, values: Values): Promise<number> {
  const { config: file, set, topic, retain = false } = values;
  // Nothing is stored here, and the server may get its data directory from --data-dir.
  const config = await loadConfig({ file, set, environment: process.env, dataDir: 'unused' });
  const flow = config.flows?.find(each => each.name === name);
  if (flow === undefined) {
    const names = config.flows?.map(each => each.name).join(', ') || 'none';
    throw new UsageError(`there is no flow '${name}'; the configuration has ${names}`);
  }
  const user = assignments(
    values.user ?? [],
    given => new UsageError(`--user ${given}: expected name=value`),
  );
  if (values.birth !== undefined && flow.decode !== 'sparkplug') {
    throw new UsageError('--birth needs a flow with decode = "sparkplug"');
  }
  const birth = values.birth === undefined ? undefined : await readFile(values.birth);
  const message = {
    topic,
    payload: text === '-' ? await buffer(process.stdin) : Buffer.from(text),
    qos: values.qos,
    retain,
    properties: { userProperties: Object.entries(user) },
    timeMs: systemClock.wallMs(),
  };
  const trial = await tryDecoding(config, flow, message, birth).catch(error => {
    throw error instanceof RangeError ? new UsageError(error.message) : error;
  });
  if (values.json) print(trial);
  else if (trial.result === 'sent') {
    for (const { to, key, payload } of trial.records ?? [trial]) {
      say(`to       ${to}`);
      if (flow.key !== undefined) say(`key      ${key}`);
      say(`payload  ${payload}`);
    }
  } else say(`${trial.result === 'dead' ? 'dead letter' : 'not sent'}: ${trial.reason}`);
  return trial.result === 'sent' ? ExitCode.success : ExitCode.failure;
}
