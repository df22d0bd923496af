/** `godwit top`: a live view of a running server, or one line per update without a terminal. */
import type { Sample } from '@godwit/admin';
import { Command } from 'commander';
import { integer } from '../arguments/numbers.ts';
import type { CliCommand } from '../cli-command.ts';
import { type AdminAccess, addAccessOptions } from '../ctl/admin-access.ts';
import { AdminClient } from '../ctl/admin-client.ts';
import { userInput } from '../ctl/ctl-command.ts';
import { topLine, topScreen } from '../ctl/top-view.ts';
import { ExitCode } from '../exit-code.ts';
import { onStopSignals } from '../stop-signals.ts';

interface Values extends AdminAccess {
  readonly interval: number;
  readonly count?: number;
  readonly sort: string;
}

const secondsMax = 3_600;
const countMax = 1_000_000_000;
/** Upper bound on samples, each of one second. */
const samplesMax = 300;
const clientsMax = 100;
/** Moves the cursor to the top left and clears the screen. */
const clear = '\u001b[H\u001b[J';

export function topCommand(): CliCommand {
  const parser = addAccessOptions(new Command('godwit top'))
    .usage('[options]')
    .description('Shows what a running server does, and its busiest clients, until SIGINT.')
    .helpOption('--help', 'show this')
    .option('--interval <seconds>', 'time between updates', integer(1, secondsMax), 2)
    .option('--count <times>', 'exit after this many updates', integer(1, countMax))
    .option('--sort <field>', 'sort clients by this field, largest first', 'outboundBytes');
  return { parser, run: () => top(parser.opts<Values>()) };
}

async function top({ interval, count, sort, ...access }: Values): Promise<number> {
  const api = await AdminClient.open(access);
  const stopping = new AbortController();
  const { signal } = stopping;
  const stop = (): void => stopping.abort();
  const ignoreSignals = onStopSignals(stop, stop);
  try {
    const samples = [...(await api.call('get /stats')).items];
    let seen = 0;
    for await (const sample of api.events('get /stats/live', {}, signal)) {
      samples.push(sample as Sample);
      if (samples.length > samplesMax) samples.shift();
      seen += 1;
      if ((seen - 1) % interval !== 0) continue;
      process.stdout.write(
        process.stdout.isTTY ? await screen(api, samples, sort) : topLine(sample as Sample),
      );
      if ((seen - 1) / interval + 1 === count) break;
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    ignoreSignals();
    await api.close();
  }
  return ExitCode.success;
}

async function screen(api: AdminClient, samples: readonly Sample[], sort: string): Promise<string> {
  const { columns, rows } = process.stdout;
  const [{ items: alarms }, { items: clients }] = await Promise.all([
    api.call('get /alarms'),
    api.call('get /clients', {
      query: { sort: userInput(sort), descending: true, connected: true, limit: clientsMax },
    }),
  ]);
  const flat = clients.map(({ connection, ...row }) => ({
    ...row,
    ...connection,
    address: connection?.remoteAddress,
  }));
  return (
    clear +
    topScreen(`Godwit at ${api.origin}`, { samples, alarms, clients: flat }, { columns, rows })
  );
}
