/**
 * Turns a `mosquitto.conf` into a configuration of this server. A setting without an equivalent
 * becomes a comment. If it protects a listener, that listener is left out, never opened.
 */
import { dirname } from 'node:path';
import type { FlowsSettings } from '@godwit/flows';
import { stringify } from 'smol-toml';
import { doubtsAbout } from '../files/security-files.ts';
import { accessTables } from './access-tables.ts';
import { type ConfSection, type Setting, SettingError } from './conf-section.ts';
import { mapBridges, type SecretFile } from './map-bridges.ts';
import { mapLimits } from './map-limits.ts';
import { type MappedListener, mapListener } from './map-listener.ts';
import { isNeedless } from './needless-settings.ts';
import { type ParsedConf, parseMosquittoConf } from './parse-conf.ts';
import type { ConfLine } from './read-conf.ts';
import { scopeOf } from './setting-scopes.ts';

export interface MappedConf {
  readonly toml: string;
  /** Settings that have no equivalent here. Values that may be secret are hidden. */
  readonly unmapped: readonly ConfLine[];
  /** One sentence for each listener that stays closed. */
  readonly closed?: readonly string[];
  /** Sentences about bridges that are left out or behave differently. */
  readonly bridgeNotes?: readonly string[];
  /** The password files of bridges, which the caller has to write. */
  readonly secrets?: readonly SecretFile[];
  /** The file of the dynamic security plugin, which the caller has to migrate into the data. */
  readonly dynsecFile?: string | undefined;
  /** One sentence for each listener whose clients may do less than before, and for each doubtful line. */
  readonly accessNotes?: readonly string[];
}

/** Mosquitto files that Godwit reads without conversion. */
export interface SecurityFiles {
  readonly passwordFile?: string | undefined;
  readonly aclFile?: string | undefined;
}

export interface ConversionOptions {
  readonly dataDir: string;
  /** If false, only bridges and dynamic security get `dataDir`, because they cannot do without. */
  readonly keepsData: boolean;
  readonly files?: SecurityFiles;
  /** Where the password files of bridges are to be; null if the result is run and never written. */
  readonly secretsFolder: string | null;
}

export interface Conversion extends Required<Omit<MappedConf, 'toml' | 'dynsecFile'>> {
  readonly dynsecFile: string | undefined;
  readonly tables: FlowsSettings & { readonly storage?: object };
  readonly hasListener: boolean;
  readonly bridgeFaults: ReadonlyMap<string, string>;
  /** The sentences of `accessNotes` about listeners whose clients may do less than before. */
  readonly bound: readonly string[];
}

const memoryRemark = [
  'memory_limit bounds only the heap of Mosquitto, so its value would be too small here.',
  'Godwit plans with the memory of its container or machine. To give the whole process less,',
  'set limits.memoryBudgetBytes to two and a half times the data that it may hold, plus the',
  'fixedBytes of "godwit ctl status": 80 MiB, or up to 156 MiB with password checks.',
];

const queueRemark = [
  'Mosquitto caps each queue at 1,000 messages by default, and Godwit queues far more.',
  'For that cap, set limits.queueMessagesMax to 1000.',
];

/** Outside of a `listener`, these settings make Mosquitto 2.0 open its default listener too. */
const opensDefault = [
  /^(port|bind_address|ca(file|path)|(cert|key|crl|dhparam)file|ciphers\S*|socket_domain) /,
  /^(psk_hint|psk_file|password_file|(auth_)?plugin|tls_engine) /,
  /^(require_certificate|use_(identity|subject)_as_username) (true|1)/,
  /^(use_username_as_clientid (true|1)|allow_zero_length_clientid (false|0))/,
  /^(protocol websockets|max_connections \d|max(imum)?_qos [01])/,
];

/**
 * @param dataDir what `storage.dataDir` is to be
 * @param files instead of those that `conf` names
 * @param secretsFolder where the password files of bridges are to be
 * @param mayForget `persistence false` leaves out the data directory, unless something else needs it
 */
export async function mapMosquittoConf(
  conf: readonly ConfLine[],
  dataDir: string,
  files: SecurityFiles,
  secretsFolder: string = dirname(dataDir),
  mayForget: boolean = false,
): Promise<MappedConf> {
  const parsed = parseMosquittoConf(conf);
  const persistence = parsed.global.find('persistence', 'retained_persistence');
  const isOff = /^(false|0)/.test(persistence?.value ?? '');
  const options = { dataDir, keepsData: !(isOff && mayForget), files, secretsFolder };
  const {
    tables,
    bound,
    hasListener: _,
    bridgeFaults: _faults,
    ...mapped
  } = await convertConf(parsed, options);
  const unmapped = [
    ...mapped.unmapped,
    ...(isOff && tables.storage ? [shownLine(persistence!)] : []),
  ];
  const lines = unmapped.map(({ file, line, text }) => `${file}, line ${line}: ${text}`);
  if (unmapped.some(({ text }) => text.startsWith('memory_limit'))) lines.push(...memoryRemark);
  const parts = [
    comment('Closed', mapped.closed),
    comment('Narrower', bound),
    comment('Bridges', mapped.bridgeNotes),
    comment('Queues', parsed.global.find('max_queued_messages') ? [] : queueRemark),
    stringify(tables).trim(),
    comment('Without equivalent', lines),
  ];
  return { ...mapped, unmapped, toml: `${parts.filter(part => part !== '').join('\n\n')}\n` };
}

export async function convertConf(
  parsed: ParsedConf,
  options: ConversionOptions,
): Promise<Conversion> {
  const { dataDir, keepsData, files = {}, secretsFolder } = options;
  const isLive = secretsFolder === null;
  const { global, defaultListener, listeners, bridges } = parsed;
  const { open, closed, bound } = mapListeners(parsed);
  const limits = mapLimits(global, [...open.keys()]);
  const hasNoRetain = /^(false|0)/.test(global.all('retain_available').at(-1) ?? '');
  const queueQos0 = /^(true|1)/.test(global.all('queue_qos0_messages').at(-1) ?? '');
  const {
    tables: flowTables,
    notes: bridgeNotes,
    faults: bridgeFaults,
    secrets,
  } = mapBridges(bridges, secretsFolder, queueQos0);
  const { checked, doubts } = await withCheckedFiles(withFiles([...open.values()], files));
  const dynsecFile = open.values().find(one => one.dynsecFile)?.dynsecFile;
  // The records of presence have user names and addresses, which Mosquitto shows to no client.
  const isGuarded = checked.every(one => one.allowAnonymous === 'never' || one.aclFile);
  const tables = {
    ...accessTables(checked, { keepsData, isLive }),
    ...((keepsData || flowTables.flows || dynsecFile) && { storage: { dataDir } }),
    ...(isGuarded && !isLive && !hasNoRetain && { presence: {} }),
    // Mosquitto gives a group's messages to its members in turn.
    delivery: { sharedStrategy: 'round-robin', ...(queueQos0 && { queueQos0 }) },
    ...(hasNoRetain && { features: { retain: false } }),
    ...(Object.keys(limits).length > 0 && { limits }),
    sys: { intervalSeconds: Math.max(0, global.integer('sys_interval') ?? 10) },
    ...flowTables,
  };
  const sections = [global, defaultListener, ...listeners, ...bridges];
  const unmapped = parsed.settings
    .filter(one => !isNeedless(one) && !sections.some(({ migrated }) => migrated.has(one)))
    .map(shownLine);
  if (dynsecFile !== undefined && (files.passwordFile ?? files.aclFile) !== undefined) {
    throw new Error('a password or ACL file cannot be migrated beside the dynamic security plugin');
  }
  return {
    tables,
    hasListener: open.size > 0,
    bound,
    unmapped,
    closed,
    bridgeNotes,
    bridgeFaults,
    secrets,
    dynsecFile,
    accessNotes: [...bound, ...doubts],
  };
}

function mapListeners(parsed: ParsedConf): {
  open: Map<ConfSection, MappedListener>;
  closed: string[];
  bound: string[];
} {
  const { global, defaultListener, listeners, isPerListener } = parsed;
  const isLocalOnly = listeners.length === 0 && !defaultListener.find('port', 'bind_address');
  const hasDefault =
    isLocalOnly ||
    defaultListener.settings.some(({ name, value }) =>
      opensDefault.some(form => form.test(`${name} ${value}`)),
    );
  const open = new Map<ConfSection, MappedListener>();
  const closed: string[] = [];
  const bound: string[] = [];
  for (const own of hasDefault ? [defaultListener, ...listeners] : listeners) {
    try {
      checkWhole(parsed);
      const security = isPerListener ? own : global;
      const mapped = mapListener({ own, global, security, isLocalOnly });
      const other = open.values().find(one => one.dynsecFile)?.dynsecFile;
      if (mapped.dynsecFile !== undefined && (other ?? mapped.dynsecFile) !== mapped.dynsecFile) {
        const { name } = own.find('plugin_opt_config_file', 'auth_opt_config_file')!;
        own.reject(name, 'names a second file; there is only one store of users');
      }
      open.set(own, mapped);
    } catch (error) {
      if (!(error instanceof SettingError)) throw error;
      own.migrated.clear();
      const label = own.find('listener', 'port')?.value ?? '1883';
      closed.push(`listener ${label} stays closed: ${error.message}`);
    }
  }
  const all = [...open.values()];
  if (all.some(one => one.dynsecFile && one.allowAnonymous !== 'never')) {
    for (const [own, { dynsecFile, aclFile }] of open) {
      if ((dynsecFile ?? aclFile) !== undefined) continue;
      const label = own.find('listener', 'port')?.value ?? '1883';
      bound.push(
        `listener ${label} had no plugin, but the rule sets bind it too; give it an aclFile`,
      );
    }
  }
  return { open, closed, bound };
}

/** @throws SettingError for a mistake that may have cost any listener its protection */
function checkWhole({ global, settings, isPerListener }: ParsedConf): void {
  const unknown = settings.find(({ name }) => scopeOf(name) === undefined);
  if (unknown !== undefined) throw new SettingError(unknown, 'is not a setting of Mosquitto');
  global.flag('per_listener_settings');
  const security = settings.filter(({ name }) => scopeOf(name) === 'security');
  if (security.some(setting => global.settings.includes(setting) === isPerListener)) {
    global.reject('per_listener_settings', 'must come before all security settings');
  }
}

/** A given file replaces those of its kind. If no listener has one, it applies to all. */
function withFiles(
  listeners: readonly MappedListener[],
  { passwordFile: file, aclFile }: SecurityFiles,
): MappedListener[] {
  const hasPasswords = listeners.some(one => one.authenticator?.type === 'password');
  const hasRules = listeners.some(one => one.aclFile !== undefined);
  return listeners.map(one => {
    const takesPasswords = one.authenticator
      ? one.authenticator.type === 'password'
      : !hasPasswords;
    const isNewlyGuarded = file && !hasPasswords && one.allowAnonymous === 'loopback';
    return {
      ...one,
      ...(file && takesPasswords && { authenticator: { type: 'password', file } }),
      ...(isNewlyGuarded && { allowAnonymous: 'never' }),
      ...(aclFile && (one.aclFile || !hasRules) && { aclFile }),
    };
  });
}

/** Mosquitto skips the invalid lines of a password file, so an authenticator with such lines does too. */
async function withCheckedFiles(listeners: readonly MappedListener[]): Promise<{
  checked: MappedListener[];
  doubts: string[];
}> {
  const doubts = new Set<string>();
  const checked = await Array.fromAsync(listeners, async one => {
    const { authenticator, aclFile } = one;
    const skipped = authenticator?.file ? await doubtsAbout('passwords', authenticator.file) : [];
    for (const line of [...skipped, ...(aclFile ? await doubtsAbout('rules', aclFile) : [])])
      doubts.add(line);
    if (skipped.length === 0) return one;
    return { ...one, authenticator: { ...authenticator, skipInvalidLines: true } };
  });
  return { checked, doubts: [...doubts] };
}

function shownLine({ name, source: { file, line, text } }: Setting): ConfLine {
  const isSecret = /password$|^bridge_psk$|kpass|^(auth|plugin)_opt_(?!config_file)/.test(name);
  return { file, line, text: isSecret ? `${name} (hidden)` : text };
}

/** Control characters are replaced, so that text from a file cannot end the comment. */
function comment(heading: string, lines: readonly string[]): string {
  if (lines.length === 0) return '';
  return [`${heading}:`, ...lines].map(line => `# ${line.replace(/\p{Cc}/gu, ' ')}`).join('\n');
}
