/** `godwit ctl`: inspects and controls a running server through its HTTP API. */

import { Command } from 'commander';
import type { CliCommand } from '../cli-command.ts';
import { accessCommands } from '../ctl/access-commands.ts';
import { AdminClient } from '../ctl/admin-client.ts';
import { clientCommands } from '../ctl/client-commands.ts';
import type { CtlCommand, CtlValues } from '../ctl/ctl-command.ts';
import { diagnosisCommands } from '../ctl/diagnosis-commands.ts';
import { drainCommands } from '../ctl/drain-commands.ts';
import { flowCommands } from '../ctl/flow-commands.ts';
import { messageCommands } from '../ctl/message-commands.ts';
import { serverCommands } from '../ctl/server-commands.ts';
import { ExitCode } from '../exit-code.ts';

const defaultUrl = 'http://127.0.0.1:9090';

const groups: Readonly<Record<string, readonly CtlCommand[]>> = {
  'The server:': serverCommands,
  'Clients:': clientCommands,
  'Troubleshooting:': diagnosisCommands,
  'Messages:': messageCommands,
  'Flows:': flowCommands,
  'Access:': accessCommands,
  'Maintenance:': drainCommands,
};

export function ctlCommand(): CliCommand {
  const parser = new Command('godwit ctl')
    .description('Looks into a running server, and acts on it.')
    .helpOption('--help', 'show this')
    .helpCommand(false);
  let chosen = async (): Promise<number> => parser.help();
  for (const [heading, commands] of Object.entries(groups)) {
    parser.commandsGroup(heading);
    for (const command of commands) {
      add(parser, command).action((...given: unknown[]) => {
        chosen = () => run(command, given.slice(0, -2) as string[], given.at(-2) as CtlValues);
      });
    }
  }
  return { parser, run: () => chosen() };
}

function add(parser: Command, { usage, summary, options = [] }: CtlCommand): Command {
  const command = parser
    .command(usage)
    .description(summary)
    .helpOption('--help', 'show this')
    .option('--url <url>', 'admin listener of the server', defaultUrl)
    .option('--token-file <file>', 'file that a token for it is in')
    .option('--user <name>', 'instead of a token: sign in, with a password that is asked for')
    .option('--json', 'print what the server answers');
  for (const { flags, summary, parse } of options) {
    if (parse === undefined) command.option(flags, summary);
    else command.option(flags, summary, parse);
  }
  return command;
}

async function run(
  command: CtlCommand,
  given: readonly string[],
  values: CtlValues,
): Promise<number> {
  const {
    url = defaultUrl,
    tokenFile,
    user,
  } = values as Readonly<Record<string, string | undefined>>;
  const api = await AdminClient.open({ url, tokenFile, user });
  try {
    return (await command.run(api, given, values)) ?? ExitCode.success;
  } finally {
    await api.close();
  }
}
