/** `godwit ctl`: inspects and controls a running server through its HTTP API. */

import { Command } from 'commander';
import type { CliCommand } from '../cli-command.ts';
import { accessCommands } from '../ctl/access-commands.ts';
import { addAccessOptions } from '../ctl/admin-access.ts';
import { AdminClient } from '../ctl/admin-client.ts';
import { certificateCommands } from '../ctl/certificate-commands.ts';
import { clientCommands } from '../ctl/client-commands.ts';
import type { CtlCommand, CtlValues } from '../ctl/ctl-command.ts';
import { diagnosisCommands } from '../ctl/diagnosis-commands.ts';
import { drainCommands } from '../ctl/drain-commands.ts';
import { flowCommands } from '../ctl/flow-commands.ts';
import { importCommands } from '../ctl/import-commands.ts';
import { logIn, logOut } from '../ctl/login.ts';
import { messageCommands } from '../ctl/message-commands.ts';
import { reportCommands } from '../ctl/reports/report-commands.ts';
import { schemaCommands } from '../ctl/schema-commands.ts';
import { serverCommands } from '../ctl/server-commands.ts';
import { settingCommands } from '../ctl/setting-commands.ts';
import { streamCommands } from '../ctl/stream-commands.ts';
import { tenantCommands } from '../ctl/tenant-commands.ts';
import { userCommands } from '../ctl/user-commands.ts';
import { ExitCode } from '../exit-code.ts';

const groups: Readonly<Record<string, readonly CtlCommand[]>> = {
  'The server:': serverCommands,
  'Clients:': clientCommands,
  'Tenants:': tenantCommands,
  'Troubleshooting:': [...reportCommands, ...diagnosisCommands],
  'Messages:': messageCommands,
  'Flows:': flowCommands,
  'Streams and work queues:': streamCommands,
  'Access:': [...userCommands, ...importCommands, ...certificateCommands, ...accessCommands],
  'Schemas:': schemaCommands,
  'Stored settings:': settingCommands,
  'Maintenance:': drainCommands,
};

export function ctlCommand(): CliCommand {
  const parser = new Command('godwit ctl')
    .description('Shows and changes the state of a running server.')
    .helpOption('--help', 'show this')
    // Each command's own help has its arguments. Without them, this list fits 80 columns.
    .configureHelp({ subcommandTerm: command => [command.name(), ...command.aliases()].join('|') })
    .helpCommand(false);
  let chosen = async (): Promise<number> => parser.help();
  const choose = (action: () => Promise<void>): void => {
    chosen = () => action().then(() => ExitCode.success);
  };
  parser.commandsGroup('Your login:');
  addAccessOptions(parser.command('login'))
    .description('checks an address and a login, and remembers them for later commands')
    .action(values => choose(() => logIn(values)));
  parser
    .command('logout')
    .description('forgets the remembered address and login')
    .action(() => choose(logOut));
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

function add(parser: Command, { usage, alias, summary, options = [] }: CtlCommand): Command {
  const command = addAccessOptions(parser.command(usage))
    .description(summary)
    .option('--json', 'print what the server answers');
  if (alias !== undefined) command.alias(alias);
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
  const api = await AdminClient.open(values);
  try {
    return (await command.run(api, given, values)) ?? ExitCode.success;
  } finally {
    await api.close();
  }
}
