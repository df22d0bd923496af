/** The `godwit` command. Imports only the requested subcommand, to keep startup fast. */
import type { CliCommand } from './cli-command.ts';
import { ExitCode } from './exit-code.ts';
import { version } from './version.ts';

interface Entry {
  readonly summary: string;
  load(): Promise<CliCommand>;
}

const commands: Readonly<Record<string, Entry>> = {
  serve: {
    summary: 'run a broker',
    load: async () => (await import('./commands/serve.ts')).serveCommand(),
  },
  setup: {
    summary: 'set up a broker with a user, TLS and a service',
    load: async () => (await import('./commands/setup.ts')).setupCommand(),
  },
  config: {
    summary: 'check a configuration, print it, compare it',
    load: async () => (await import('./commands/config.ts')).configCommand(),
  },
  ctl: {
    summary: 'look into a running server, and act on it',
    load: async () => (await import('./commands/ctl.ts')).ctlCommand(),
  },
  top: {
    summary: 'watch what a running server does',
    load: async () => (await import('./commands/top.ts')).topCommand(),
  },
  pub: {
    summary: 'publish messages',
    load: async () => (await import('./commands/pub.ts')).pubCommand(),
  },
  sub: {
    summary: 'subscribe, and print what arrives',
    load: async () => (await import('./commands/sub.ts')).subCommand(),
  },
  bench: {
    summary: 'load a server, and measure it',
    load: async () => (await import('./commands/bench.ts')).benchCommand(),
  },
  probe: {
    summary: 'ask a server whether it lets clients in',
    load: async () => (await import('./commands/probe.ts')).probeCommand(),
  },
  passwd: {
    summary: 'edit a file of users and passwords',
    load: async () => (await import('./commands/passwd.ts')).passwdCommand(),
  },
  explain: {
    summary: 'say what a client may do, and which rule says so',
    load: async () => (await import('./commands/explain.ts')).explainCommand(),
  },
  flow: {
    summary: 'show what a flow makes of a message',
    load: async () => (await import('./commands/flow.ts')).flowCommand(),
  },
  store: {
    summary: 'back up, restore, inspect or repair the data of a broker',
    load: async () => (await import('./commands/store.ts')).storeCommand(),
  },
  cluster: {
    summary: 'try out, set up or inspect a cluster',
    load: async () => (await import('./commands/cluster.ts')).clusterCommand(),
  },
  migrate: {
    summary: 'take over the data and the configuration of another broker',
    load: async () => (await import('./commands/migrate.ts')).migrateCommand(),
  },
};

/**
 * Runs the command line.
 *
 * @param args without the names of the program
 * @returns the exit code
 */
export async function main(args: readonly string[]): Promise<number> {
  process.stdout.on('error', error => {
    // In `godwit … | head`, the reader closes the pipe early.
    if ((error as NodeJS.ErrnoException).code !== 'EPIPE') throw error;
  });
  const [name = '--help', ...rest] = args;
  if (name === '--version') {
    process.stdout.write(`godwit ${version()}\n`);
    return ExitCode.success;
  }
  if (name === '--help') {
    process.stdout.write(help());
    return ExitCode.success;
  }
  const entry = Object.hasOwn(commands, name) ? commands[name] : undefined;
  if (entry === undefined) {
    const names = Object.keys(commands).join(', ');
    process.stderr.write(`godwit: there is no command '${name}'; expected ${names} or --help\n`);
    return ExitCode.failure;
  }
  const [{ runCommand }, command] = await Promise.all([import('./run-command.ts'), entry.load()]);
  return runCommand(command, rest);
}

function help(): string {
  const rows = Object.entries(commands).map(
    ([name, { summary }]) => `  ${name.padEnd(8)}${summary}`,
  );
  return `Godwit: an MQTT broker and its tools

Usage: godwit <command> [options]

${rows.join('\n')}

  godwit <command> --help   lists the options of a command
  godwit --version          prints the version
`;
}
