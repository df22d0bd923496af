/**
 * Takes over an installed Mosquitto's settings, users and data. Mosquitto's own files stay as they
 * are, so it can be started again.
 */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, isAbsolute, join } from 'node:path';
import { shellWord } from '@godwit/runtime';
import { rmSync } from '@godwit/runtime/held-files';
import { whyUnreadable } from '@godwit/runtime/text-file';
import {
  databaseOf,
  localClientIdOf,
  MosquittoDbError,
  mapMosquittoConf,
  migrateMosquitto,
  parseMosquittoConf,
  readMosquittoConf,
} from '@godwit/server/internal';
import { say } from '../ctl/ctl-command.ts';
import { holdsData, reportText } from '../migration.ts';
import { withProgress } from '../progress.ts';
import { loadAsUser } from '../service-user/check-as-user.ts';
import { handOverData, writeForBroker } from '../service-user/ownership.ts';
import { asUser, type ServiceUser } from '../service-user/service-user.ts';
import { UsageError } from '../usage-error.ts';
import { administration, replaceConfig } from './config-file.ts';
import { adminText } from './config-text.ts';
import type { Takeover } from './plan.ts';
import type { Rollback } from './rollback.ts';
import { disableUnit, isLive, stopService } from './service.ts';

type ConfLine = Awaited<ReturnType<typeof readMosquittoConf>>[number];

/** Copied in any case, so that purging Mosquitto takes no users away. */
const accessFiles = /^((plugin|auth)_opt_)?(password|acl)_file$/;
/** Copied only if the service cannot read them, because something may renew them in place. */
const tlsFiles = /^(bridge_)?(cert|key|ca|crl)file$/;

/** @returns the dashboard's port, if there is an administrator */
export async function takeOverMosquitto(
  plan: Takeover,
  user: ServiceUser | undefined,
  rollback: Rollback,
): Promise<number | undefined> {
  const { folder, configFile, dataDir, login } = plan;
  const conf = await withCopies(await readMosquittoConf(plan.mosquittoConf), plan, user, rollback);
  const mapped = await mapMosquittoConf(conf, dataDir, {}, folder);
  const { unmapped, closed = [], bridgeNotes = [], secrets = [], accessNotes = [] } = mapped;
  if (closed.length > 0) {
    const advice = '"godwit migrate mosquitto" converts the rest, for you to complete by hand';
    throw new UsageError([...closed, advice].join('\n'));
  }
  for (const { path, text } of secrets) {
    rollback.remember(path);
    writeForBroker(path, text);
  }
  const admin = login && (await administration(configFile, login));
  replaceConfig(configFile, mapped.toml + (admin ? adminText(admin) : ''), rollback);
  if (unmapped.length > 0)
    say(`Settings without an equivalent: ${unmapped.length}. The end of ${configFile} lists them.`);
  for (const note of [...accessNotes, ...bridgeNotes]) say(note);
  handOverData(dataDir, user);
  // The folder of a rehearsal may be closed to the service's user.
  await loadAsUser(isLive(plan) ? user : undefined, { file: configFile });
  if (isLive(plan)) {
    // Mosquitto saves its data when it stops.
    disableUnit('mosquitto.service', rollback);
    stopService();
  }
  await takeData(conf, mapped.dynsecFile, plan, rollback);
  handOverData(dataDir, user);
  return admin?.port;
}

/** Copies the files that the broker needs into its folder. @returns the lines, naming the copies */
async function withCopies(
  conf: readonly ConfLine[],
  { folder }: Takeover,
  user: ServiceUser | undefined,
  rollback: Rollback,
): Promise<ConfLine[]> {
  const copies = new Map<string, string>();
  const lines: ConfLine[] = [];
  for (const line of conf) {
    const [name, file] = settingOf(line);
    const isNeeded =
      accessFiles.test(name) || (tlsFiles.test(name) && !(await canRead(file, user)));
    if (isNeeded && !copies.has(file)) {
      const wanted = join(folder, name.endsWith('password_file') ? 'users' : basename(file));
      const copy = existsSync(wanted) ? freeName(wanted) : wanted;
      rollback.remember(copy);
      writeForBroker(copy, contentOf(file, line));
      copies.set(file, copy);
      say(`Copied ${file} to ${copy}; change or renew the copy from now on.`);
    }
    lines.push(isNeeded ? { ...line, text: `${name} ${copies.get(file)}` } : line);
  }
  return lines;
}

/** The path of `mosquitto.db`; undefined if there is none. @throws UsageError while Mosquitto runs */
function savedData(conf: readonly ConfLine[], { mosquittoConf }: Takeover): string | undefined {
  const settings = new Map(conf.map(settingOf));
  const db = databaseOf(parseMosquittoConf(conf));
  if (db === undefined) {
    say('Mosquitto has no persistence, so there is no data to take over.');
    return undefined;
  }
  if (isRunning(settings.get('pid_file')) || isRunningWith(mosquittoConf))
    throw new UsageError('Mosquitto is running; stop it, so that it saves its data');
  if (existsSync(db)) return db;
  say(`There is no ${db}, so there is no data to take over.`);
  return undefined;
}

async function takeData(
  conf: readonly ConfLine[],
  dynsec: string | undefined,
  plan: Takeover,
  rollback: Rollback,
): Promise<void> {
  const [{ dataDir }, db] = [plan, savedData(conf, plan)];
  if ((db ?? dynsec) === undefined) return;
  if (await holdsData(dataDir)) {
    throw new UsageError(
      `${dataDir} already holds sessions or messages; move ${shellWord(dataDir)} away first`,
    );
  }
  const bridgeIds = parseMosquittoConf(conf).bridges.map(localClientIdOf);
  const migrating = migrateMosquitto({ db, dynsec, bridgeIds, dataDir, replace: true });
  const report = await withProgress(`reading ${db ?? dynsec}`, migrating).catch((error: Error) => {
    if (!(error.cause instanceof MosquittoDbError)) throw error;
    throw new UsageError(
      `${error.message}; restore that file from a backup, or move it away to take over only settings and users`,
    );
  });
  rollback.add(() => rmSync(dataDir, { recursive: true, force: true }));
  process.stdout.write(reportText(report, false));
}

/** A line's name and value. As in Mosquitto, `#` starts a comment unless a file has that name. */
function settingOf({ text }: ConfLine): [name: string, value: string] {
  const [, name = '', value = ''] = /^(\w+)\s+(.*)/.exec(text) ?? [];
  return [name, existsSync(value) ? value : value.replace(/\s+#.*/, '')];
}

function canRead(file: string, user: ServiceUser | undefined): Promise<boolean> {
  return asUser(user, async () => readFileSync(file)).then(Boolean, () => false);
}

function contentOf(path: string, { file, line }: ConfLine): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    throw new UsageError(`${file}, line ${line}: ${path} ${whyUnreadable(error)}`);
  }
}

function freeName(path: string): string {
  let number = 2;
  while (existsSync(`${path}-${number}`)) number += 1;
  return `${path}-${number}`;
}

function isRunning(pidFile: string | undefined): boolean {
  try {
    const pid = Number(readFileSync(pidFile ?? '', 'utf8'));
    return readFileSync(`/proc/${pid}/comm`, 'utf8').startsWith('mosquitto');
  } catch {
    return false;
  }
}

/** Whether a Mosquitto runs on this configuration file. Finds those without a `pid_file`, on Linux. */
function isRunningWith(confFile: string): boolean {
  const pids = existsSync('/proc') ? readdirSync('/proc').filter(name => /^\d+$/.test(name)) : [];
  return pids.some(pid => {
    try {
      if (readFileSync(`/proc/${pid}/comm`, 'utf8') !== 'mosquitto\n') return false;
      const words = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
      const flag = words.findIndex(word => word === '-c' || word === '--config-file');
      if (flag === -1) return false;
      const given = words[flag + 1];
      // A Mosquitto in a container has a file of its own under the same path.
      const theirs = statSync(`/proc/${pid}/${isAbsolute(given) ? 'root' : 'cwd'}/${given}`);
      const ours = statSync(confFile);
      return theirs.dev === ours.dev && theirs.ino === ours.ino;
    } catch {
      // The process has ended, or belongs to another user.
      return false;
    }
  });
}
