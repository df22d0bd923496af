/** The `godwit` command. Imports only the requested subcommand, to keep startup fast. */
import type { CliCommand } from './cli-command.ts';
import { ExitCode } from './exit-code.ts';
import { version } from './version.ts';

interface Entry {
  readonly summary: string;
  load(): Promise<CliCommand>;
}

/** The subcommands by name. */
export const commands: Readonly<Record<string, Entry>> = {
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
    summary: 'inspect and manage a running server',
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
    summary: 'run a load test against a server',
    load: async () => (await import('./commands/bench.ts')).benchCommand(),
  },
  probe: {
    summary: 'check that a server accepts connections',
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
  schema: {
    summary: 'check a payload against a schema',
    load: async () => (await import('./commands/schema.ts')).schemaCommand(),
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

/** Commands of other programs, and options without their command, with what they mean here. */
const otherNames: ReadonlyMap<string, string> = new Map([
  ['publish', 'pub'],
  ['subscribe', 'sub'],
  ['start', 'serve'],
  ['run', 'serve'],
  ['-c', 'serve -c'],
  ['init', 'setup'],
  ['status', 'ctl status'],
  ['login', 'ctl login'],
  ['backup', 'store backup'],
  ['restore', 'store restore'],
]);

const completionHelp = `Usage: godwit completion bash|zsh|fish

Prints a script that completes commands and options. The Debian package installs all three.

  bash, in ~/.bashrc:            source <(godwit completion bash)
  zsh, in ~/.zshrc:              source <(godwit completion zsh)
  fish, in its config.fish:      godwit completion fish | source
`;

/**
 * Runs the command line.
 *
 * @param args without the names of the program
 * @returns the exit code
 */
export async function main(args: readonly string[]): Promise<number> {
  process.stdout.on('error', error => {
    // In `godwit … | head`, the reader closes the pipe early.
    // A server reports a failure of its log itself, and serves on.
    if ((error as NodeJS.ErrnoException).code === 'EPIPE' || args[0] === 'serve') return;
    process.stderr.write(`godwit ${args[0]}: cannot write its output: ${error.message}\n`);
    process.exit(ExitCode.failure);
  });
  const [name = 'help', ...rest] = args;
  // The launcher handles the signals of `serve`.
  if (process.pid === 1 && name !== 'serve') exitOnStopSignals();
  if (['version', '--version', '-v', '-V'].includes(name)) return print(`godwit ${version()}\n`);
  if (['help', '--help', '-h'].includes(name)) {
    const isAboutCommand =
      rest.length > 0 && !['help', 'version'].includes(rest[0]) && !rest[0].startsWith('-');
    return isAboutCommand ? main([...rest, '--help']) : print(help());
  }
  if (name === 'completion') return printCompletionScript(rest[0]);
  if (name === '__complete') return print((await complete(rest)).map(one => `${one}\n`).join(''));
  const entry = entryOf(name);
  if (entry === undefined) return refuseUnknown(name);
  const [{ runCommand }, { dialByDefault }, command] = await Promise.all([
    import('./run-command.ts'),
    import('@godwit/transport/internal/dial'),
    entry.load(),
  ]);
  dialByDefault();
  return runCommand(command, rest);
}

/**
 * Parses a subcommand and its arguments as {@link main} does, but runs nothing.
 *
 * @returns 0 if they are valid; otherwise 1, with the reason on standard error
 */
export async function checkArguments([name = '', ...rest]: readonly string[]): Promise<number> {
  const entry = entryOf(name);
  if (entry === undefined) return refuseUnknown(name);
  const [{ runCommand }, { parser }] = await Promise.all([
    import('./run-command.ts'),
    entry.load(),
  ]);
  return runCommand({ parser, run: async () => ExitCode.success }, rest);
}

/** A container's first process ignores every signal without a handler, even Ctrl-C and `docker stop`. */
function exitOnStopSignals(): void {
  for (const [signal, code] of Object.entries({ SIGINT: 130, SIGTERM: 143 })) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(code);
    });
  }
}

function entryOf(name: string): Entry | undefined {
  return Object.hasOwn(commands, name) ? commands[name] : undefined;
}

function print(text: string): number {
  process.stdout.write(text);
  return ExitCode.success;
}

async function refuseUnknown(name: string): Promise<number> {
  const { nearest } = await import('@godwit/runtime');
  const names = Object.keys(commands);
  const guess = otherNames.get(name) ?? nearest(name, names);
  const advice = guess
    ? `did you mean "godwit ${guess}"?`
    : `expected ${names.join(', ')} or --help`;
  process.stderr.write(`godwit: there is no command '${name}'; ${advice}\n`);
  return ExitCode.failure;
}

async function printCompletionScript(shell = ''): Promise<number> {
  const { completionScripts } = await import('./completion.ts');
  if (Object.hasOwn(completionScripts, shell)) return print(completionScripts[shell]);
  if (shell === '--help' || shell === '-h') return print(completionHelp);
  process.stderr.write(completionHelp);
  return ExitCode.failure;
}

/** @param words the words after `godwit`; the last one is unfinished */
async function complete([name = '', ...rest]: readonly string[]): Promise<readonly string[]> {
  const { completionScripts, completions } = await import('./completion.ts');
  const names = [...Object.keys(commands), 'completion', 'help', 'version'];
  if (rest.length === 0) return names.filter(one => one.startsWith(name));
  if (name === 'help') return complete(rest);
  if (name === 'completion')
    return Object.keys(completionScripts).filter(one => one.startsWith(rest[0]));
  const command = await entryOf(name)?.load();
  return command === undefined ? [] : completions(command.parser, rest);
}

function help(): string {
  const rows = Object.entries(commands).map(
    ([name, { summary }]) => `  ${name.padEnd(8)}${summary}`,
  );
  return `Godwit: an MQTT broker and its tools

Usage: godwit <command> [options]

${rows.join('\n')}

New here? "godwit setup" makes a broker with a password for your network.
The dashboard shows the manual, and "godwit help serve" says where its files are.

  godwit help <command>      lists the options of a command
  godwit completion <shell>  prints the completions for bash, zsh or fish
  godwit version             prints the version
`;
}
