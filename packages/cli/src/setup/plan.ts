/** Turns the flags of `godwit setup`, and answers on a terminal, into a checked plan. */
import { isIP } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { userNameFault } from '@godwit/auth';
import { promptedPassword } from '../password-prompt.ts';
import { UsageError } from '../usage-error.ts';

export const reaches = ['local', 'lan', 'internet'] as const;
export const tlsSources = ['none', 'own', 'acme', 'files'] as const;

export interface SetupFlags {
  readonly reach?: (typeof reaches)[number];
  readonly user?: string | false;
  readonly tls?: (typeof tlsSources)[number];
  readonly service?: boolean;
  readonly name?: readonly string[];
  readonly cert?: string;
  readonly key?: string;
  readonly agreeTos?: boolean;
  readonly certbotArg?: readonly string[];
  readonly port?: number;
  readonly dir?: string;
  readonly root: string;
  readonly replace?: boolean;
}

export interface Plan {
  readonly host: string;
  readonly port: number;
  readonly login: { readonly username: string; readonly password: string } | undefined;
  readonly tls: (typeof tlsSources)[number];
  /** The host names and addresses under which clients reach the broker. */
  readonly names: readonly string[];
  readonly cert: string;
  readonly key: string;
  readonly isService: boolean;
  readonly root: string;
  readonly folder: string;
  readonly configFile: string;
  readonly dataDir: string;
}

/** @throws UsageError for a missing or unsafe choice */
export async function makePlan(flags: SetupFlags): Promise<Plan> {
  const reach =
    flags.reach ?? (await choose('--reach', 'Who may reach the broker?', reaches, 'lan'));
  const username =
    flags.user ??
    (await ask(
      '--user or --no-user',
      `Name of the first user${reach === 'local' ? ' (empty for no passwords)' : ''}:`,
    ));
  if (!username && reach !== 'local') throw new UsageError('a broker on a network needs a user');
  const fault = username ? userNameFault(username) : null;
  if (fault !== null) throw new UsageError(`user ${JSON.stringify(username)} ${fault}`);
  const usual = ({ local: 'none', lan: 'own', internet: 'acme' } as const)[reach];
  const tls =
    flags.tls ??
    (await choose(
      '--tls',
      "TLS from your own authority, Let's Encrypt (acme), or existing files?",
      tlsSources,
      usual,
    ));
  if (tls === 'none' && reach === 'internet')
    throw new UsageError('a broker on the internet needs TLS');
  if (tls !== 'files' && (flags.cert ?? flags.key))
    throw new UsageError('--cert and --key need --tls files');
  if (
    tls === 'acme' &&
    !flags.agreeTos &&
    !(await confirm(
      '--agree-tos',
      "Do you accept the authority's terms (https://letsencrypt.org/repository)?",
    ))
  ) {
    throw new UsageError('ACME needs your agreement to the terms');
  }
  const isPublic = tls === 'acme' || tls === 'files' || reach === 'internet';
  const names =
    flags.name ?? (isPublic ? [await ask('--name', 'Host name of the broker:')] : ownNames(reach));
  const wrong = names.find(name => !isIP(name) && !/^\w[\w.-]*$/.test(name));
  if (wrong !== undefined)
    throw new UsageError(`${JSON.stringify(wrong)} is not a host name or an address`);
  const isService =
    flags.service ?? (await confirm('--service or --no-service', 'Start with the machine?'));
  if (isService && flags.dir !== undefined)
    throw new UsageError('a service uses /etc/godwit; leave out --dir');
  const root = resolve(flags.root);
  const folder = isService ? join(root, 'etc/godwit') : resolve(flags.dir ?? '.');
  const pem = async (name: 'cert' | 'key'): Promise<string> =>
    tls === 'files'
      ? resolve(flags[name] ?? (await ask(`--${name}`, `Path of the ${name} file:`)))
      : join(folder, `broker-${name}.pem`);
  return {
    host: reach === 'local' ? '127.0.0.1' : '0.0.0.0',
    port: flags.port ?? (tls === 'none' ? 1883 : 8883),
    tls,
    names,
    cert: await pem('cert'),
    key: await pem('key'),
    isService,
    root,
    folder,
    configFile: join(folder, 'godwit.toml'),
    dataDir: isService ? join(root, 'var/lib/godwit') : join(folder, 'data'),
    login: username ? { username, password: await promptedPassword() } : undefined,
  };
}

function ownNames(reach: string): string[] {
  if (reach === 'local') return ['localhost', '127.0.0.1'];
  const addresses = Object.values(networkInterfaces())
    .flatMap(list => list ?? [])
    .filter(({ family }) => family === 'IPv4');
  return [
    hostname(),
    `${hostname().split('.')[0]}.local`,
    'localhost',
    ...addresses.map(({ address }) => address),
  ];
}

async function ask(flag: string, question: string): Promise<string> {
  if (!process.stdin.isTTY) throw new UsageError(`there is no terminal to ask on; give ${flag}`);
  const reader = createInterface({ input: process.stdin, output: process.stderr });
  try {
    return (await reader.question(`${question} `)).trim();
  } finally {
    reader.close();
  }
}

async function choose<T extends string>(
  flag: string,
  question: string,
  choices: readonly T[],
  usual: T,
): Promise<T> {
  for (;;) {
    const answer = (await ask(flag, `${question} (${choices.join(', ')}) [${usual}]`)) || usual;
    const matches = choices.filter(choice => choice.startsWith(answer.toLowerCase()));
    if (matches.length === 1) return matches[0];
  }
}

async function confirm(flag: string, question: string): Promise<boolean> {
  return (await choose(flag, question, ['yes', 'no'], 'no')) === 'yes';
}
