/** The actions of `godwit cluster` that change a running cluster through its HTTP API. */
import type { Command } from 'commander';
import { integer } from '../arguments/numbers.ts';
import { addAccessOptions } from '../ctl/admin-access.ts';
import { AdminClient } from '../ctl/admin-client.ts';
import { say } from '../ctl/ctl-command.ts';
import { followDrain } from '../ctl/drain-commands.ts';
import { ExitCode } from '../exit-code.ts';
import { setHomes } from './set-homes.ts';

/** @param choose receives the action that the command line names */
export function addChanges(parser: Command, choose: (run: () => Promise<number>) => void): void {
  const add = (usage: string, summary: string, change: typeof forget): Command => {
    const command = addAccessOptions(parser.command(usage).description(summary));
    return command.action(() =>
      choose(async () => {
        const api = await AdminClient.open(command.opts());
        try {
          say(await change(api, command));
        } finally {
          await api.close();
        }
        return ExitCode.success;
      }),
    );
  };
  add('homes', 'Sets the number of homes, and waits until the sessions have moved.', setHomes)
    .argument('<count>', '1 to 64', integer(1, 64))
    .option('--detach', 'do not wait for the end');
  add('spread', 'Disconnects the clients that each node has above the average.', spread)
    .option('--rate <count>', 'clients per second', integer(1, 100_000), 100)
    .option('--silent', 'close connections without a DISCONNECT packet');
  add('forget <node>', 'Removes a node that is gone for good from the status.', forget);
  add('upgrade', 'Allows the newest data format, which may rule out a rollback.', upgrade);
}

async function spread(api: AdminClient, command: Command): Promise<string> {
  const { rate, silent } = command.opts();
  await api.call('post /cluster/spread', { body: { rate, notify: silent ? false : undefined } });
  await followDrain(api);
  return 'done; "godwit ctl drains" shows where the clients reconnect';
}

async function forget(api: AdminClient, { args: [node] }: Command): Promise<string> {
  await api.call('delete /cluster/nodes/{name}', { params: { name: node } });
  return `node ${node} is forgotten`;
}

async function upgrade(api: AdminClient): Promise<string> {
  const { before, after } = await api.call('post /cluster/upgrade');
  return before === after
    ? `nothing to do: data format ${after} is already allowed`
    : `data format ${after} is allowed now; do not go back to a version that only knows ${before}`;
}
