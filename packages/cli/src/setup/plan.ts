/** Turns the flags of `godwit setup`, and answers on a terminal, into a checked plan. */
import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { join, resolve } from 'node:path';
import { userNameFault } from '@godwit/auth/internal';
import { promptedPassword } from '../password-prompt.ts';
import { ask, choose, confirm } from '../questions.ts';
import { isInImage } from '../service-user/access-advice.ts';
import { UsageError } from '../usage-error.ts';
import { chooseDataDir } from './data-dir.ts';

export const reaches = ['local', 'lan', 'internet'] as const;
export const tlsSources = ['none', 'own', 'acme', 'files'] as const;
export const backupSecrets = ['encrypted', 'plain', 'none'] as const;

type Reach = (typeof reaches)[number];
type TlsSource = (typeof tlsSources)[number];

export interface SetupFlags {
  readonly reach?: Reach;
  readonly user?: string | false;
  readonly tls?: TlsSource;
  /** The port for plain MQTT beside TLS; true for the usual one. */
  readonly plain?: number | boolean;
  /** The `mosquitto.conf` to take over; true for the installed one. */
  readonly mosquitto?: string | boolean;
  /** The folder for daily backups. */
  readonly backup?: string | false;
  readonly backupSecrets?: (typeof backupSecrets)[number];
  /** The file that gets a new recovery key, which is then not printed. */
  readonly recoveryKeyFile?: string;
  /** The backup to restore, or a folder of scheduled backups. */
  readonly restore?: string;
  readonly yes?: boolean;
  readonly renew?: boolean;
  readonly ifDue?: boolean;
  readonly renewAuthority?: boolean;
  readonly autoRenew?: boolean;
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

export interface Login {
  readonly username: string;
  readonly password: string;
}

/** Where setup puts its files. */
export interface SetupPlace {
  readonly isService: boolean;
  readonly root: string;
  readonly folder: string;
  readonly configFile: string;
  readonly dataDir: string;
}

/** The plan for a new broker. */
export interface Plan extends SetupPlace {
  readonly host: string;
  readonly port: number;
  /** The port of a second listener, without TLS. */
  readonly plainPort: number | undefined;
  readonly login: Login | undefined;
  readonly tls: TlsSource;
  /** The host names and addresses under which clients reach the broker. */
  readonly names: readonly string[];
  readonly cert: string;
  readonly key: string;
}

/** The plan for a broker that takes over from Mosquitto. */
export interface Takeover extends SetupPlace {
  readonly mosquittoConf: string;
  /** The administrator's login for the dashboard. */
  readonly login: Login | undefined;
}

const usualPlainPort = 1883;
/** The image prefers this file to the one of setup. */
const composeConfig = '/etc/godwit-compose/godwit.toml';

/** @throws UsageError for a missing or unsafe choice */
export async function makePlan(
  flags: SetupFlags,
  checkPlace: (place: SetupPlace) => void,
): Promise<Plan | Takeover> {
  const mosquittoConf = await chooseMosquitto(flags);
  if (mosquittoConf !== undefined) return planTakeover(flags, mosquittoConf, checkPlace);
  const reach =
    flags.reach ?? (await choose('--reach', 'Who may reach the broker?', reaches, 'lan'));
  const username = await chooseUser(
    flags,
    `Name of the first user${reach === 'local' ? ' (empty for no passwords)' : ''}:`,
  );
  if (!username && reach !== 'local') throw new UsageError('a broker on a network needs a user');
  const tls = await chooseTls(flags, reach);
  const port = flags.port ?? (tls === 'none' ? usualPlainPort : 8883);
  const plainPort = await choosePlainPort(flags, reach, tls);
  if (plainPort === port) throw new UsageError(`--plain and --port both name port ${port}`);
  const isPublic = tls === 'acme' || tls === 'files' || reach === 'internet';
  const names = checkedNames(
    flags.name ?? (isPublic ? [await ask('--name', 'Host name of the broker:')] : ownNames(reach)),
  );
  const place = await choosePlace(flags);
  checkPlace(place);
  // certbot keeps writing to its files, so they must differ from those of an own authority.
  const pem = async (name: 'cert' | 'key'): Promise<string> =>
    tls === 'files'
      ? resolve(flags[name] ?? (await ask(`--${name}`, `Path of the ${name} file:`)))
      : join(place.folder, `${tls === 'acme' ? 'acme' : 'broker'}-${name}.pem`);
  return {
    ...place,
    host: reach === 'local' ? '127.0.0.1' : '0.0.0.0',
    port,
    plainPort,
    tls,
    names,
    cert: await pem('cert'),
    key: await pem('key'),
    login: username ? { username, password: await promptedPassword() } : undefined,
  };
}

/** If the flags ask for nothing but backups, returns the place in which to look for the broker. */
export async function placeForSchedule(flags: SetupFlags): Promise<SetupPlace | undefined> {
  const other = listenerFlag(flags) ?? flags.user ?? flags.mosquitto ?? flags.replace;
  if (!flags.backup || other !== undefined) return undefined;
  const hasService =
    flags.dir === undefined && existsSync(join(flags.root, 'etc/godwit')) && !isInImage();
  if (isInImage() && flags.dir === undefined && existsSync(composeConfig))
    throw new UsageError(
      `the broker uses ${composeConfig}, which is read-only here; add the table [storage.backup] to it on the host`,
    );
  return choosePlace({ ...flags, service: flags.service ?? hasService });
}

/** The configuration file of an installed Mosquitto. */
export function installedMosquitto(root: string): string | undefined {
  return ['etc', 'usr/local/etc', 'opt/homebrew/etc']
    .map(etc => resolve(root, etc, 'mosquitto/mosquitto.conf'))
    .find(file => existsSync(file));
}

/** @throws UsageError for a name that a certificate cannot hold */
export function checkedNames(names: readonly string[]): readonly string[] {
  const wrong = names.find(name => !isIP(name) && !/^\w[\w.-]*$/.test(name));
  if (wrong === undefined) return names;
  throw new UsageError(`${JSON.stringify(wrong)} is not a host name or an address`);
}

async function chooseMosquitto(flags: SetupFlags): Promise<string | undefined> {
  const { mosquitto, root } = flags;
  if (typeof mosquitto === 'string') return resolve(mosquitto);
  const found = installedMosquitto(root);
  if (mosquitto === true && found === undefined)
    throw new UsageError('found no installed Mosquitto; give --mosquitto FILE, its mosquitto.conf');
  if (mosquitto !== undefined) return mosquitto ? found : undefined;
  if (found === undefined || !process.stdin.isTTY || listenerFlag(flags)) return undefined;
  const question = `Found Mosquitto (${found}). Take over its settings, users and data?`;
  return (await confirm('--mosquitto', question, 'yes')) ? found : undefined;
}

/** The first given flag that describes a listener. */
function listenerFlag(flags: SetupFlags): string | undefined {
  const names = ['reach', 'tls', 'plain', 'port', 'name', 'cert', 'key'] as const;
  return names.find(name => flags[name] !== undefined);
}

async function planTakeover(
  flags: SetupFlags,
  mosquittoConf: string,
  checkPlace: (place: SetupPlace) => void,
): Promise<Takeover> {
  const other = listenerFlag(flags);
  if (other !== undefined)
    throw new UsageError(`--mosquitto takes the listeners from its file; leave out --${other}`);
  const username = await chooseUser(flags, 'Name of the administrator (empty for no dashboard):');
  const place = await choosePlace(flags);
  checkPlace(place);
  return {
    ...place,
    mosquittoConf,
    login: username ? { username, password: await promptedPassword() } : undefined,
  };
}

async function chooseUser({ user }: SetupFlags, question: string): Promise<string | false> {
  const username = user ?? (await ask('--user or --no-user', question));
  const fault = username ? userNameFault(username) : null;
  if (fault !== null) throw new UsageError(`user ${JSON.stringify(username)} ${fault}`);
  return username;
}

async function chooseTls(flags: SetupFlags, reach: Reach): Promise<TlsSource> {
  const usual = ({ local: 'none', lan: 'own', internet: 'acme' } as const)[reach];
  const question = "TLS from your own authority, Let's Encrypt (acme), existing files, or none?";
  const tls = flags.tls ?? (await choose('--tls', question, tlsSources, usual));
  if (tls === 'none' && reach === 'internet')
    throw new UsageError('a broker on the internet needs TLS');
  if (tls !== 'files' && (flags.cert ?? flags.key))
    throw new UsageError('--cert and --key need --tls files');
  const terms = "Do you accept the authority's terms (https://letsencrypt.org/repository)?";
  if (tls === 'acme' && !flags.agreeTos && !(await confirm('--agree-tos', terms)))
    throw new UsageError('ACME needs your agreement to the terms');
  return tls;
}

/** Asks only if TLS was asked for too, so that a command with `--tls` needs no further flag. */
async function choosePlainPort(
  flags: SetupFlags,
  reach: Reach,
  tls: TlsSource,
): Promise<number | undefined> {
  if (flags.plain && reach === 'internet')
    throw new UsageError('a broker on the internet needs TLS; leave out --plain');
  if (tls === 'none') {
    if (typeof flags.plain !== 'number') return undefined;
    throw new UsageError('--tls none has one listener; give its port with --port');
  }
  const question = `Also serve devices without TLS, on port ${usualPlainPort}? Their passwords travel unencrypted.`;
  const isAsked = reach === 'lan' && flags.tls === undefined;
  const plain = flags.plain ?? (isAsked && (await confirm('--plain', question, 'yes')));
  return plain === true ? usualPlainPort : plain || undefined;
}

async function choosePlace(flags: SetupFlags): Promise<SetupPlace> {
  const root = resolve(flags.root);
  const usual = process.getuid?.() === 0 && existsSync(join(root, 'run/systemd/system'));
  const isService =
    flags.service ??
    (await confirm('--service or --no-service', 'Start with the machine?', usual ? 'yes' : 'no'));
  if (isService && flags.dir !== undefined)
    throw new UsageError('a service uses /etc/godwit; leave out --dir');
  // The image starts in /, where nobody can write.
  const here = isInImage() && process.cwd() === '/' ? '/etc/godwit' : '.';
  const folder = isService ? join(root, 'etc/godwit') : resolve(flags.dir ?? here);
  const configFile = join(folder, 'godwit.toml');
  return {
    isService,
    root,
    folder,
    configFile,
    dataDir: chooseDataDir(configFile, root, isService),
  };
}

/** The names and addresses under which clients may reach this machine. */
export function ownNames(reach: Reach): string[] {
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
