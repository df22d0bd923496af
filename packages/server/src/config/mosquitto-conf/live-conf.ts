/**
 * Makes a `mosquitto.conf` the configuration of a running broker. The file is converted at each start
 * and reload, and nothing is written. See docs/adr/0065-run-mosquitto-conf.md.
 */
import { hash } from 'node:crypto';
import { accessSync, constants, existsSync, readFileSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import type { FlowSettings } from '@godwit/flows';
import { whyUnreadable } from '@godwit/runtime/text-file';
import { stringify } from 'smol-toml';
import { ConfigError, faultOf } from '../config-error.ts';
import type { ConfigSources, MosquittoData } from '../config-sources.ts';
import { logSettingsOf } from './log-settings.ts';
import { localClientIdOf } from './map-bridges.ts';
import { convertConf } from './mosquitto-conf.ts';
import { type ParsedConf, parseMosquittoConf } from './parse-conf.ts';
import { type ConfLine, readMosquittoConf } from './read-conf.ts';
import {
  autosaveSecondsOf,
  databaseOf,
  digestOf,
  hasContent,
  importRecordName,
} from './saved-data.ts';

interface LiveConf {
  readonly toml: string;
  readonly notes: readonly string[];
  readonly mosquitto: MosquittoData;
  readonly bridgeFaults: ReadonlyMap<string, string>;
}

/**
 * @param lines the lines of `file`, if the caller has read them already
 * @throws ConfigError if a file is unreadable, or all listeners would stay closed
 */
export async function liveConf(
  file: string,
  sources: ConfigSources,
  lines?: readonly ConfLine[],
): Promise<LiveConf> {
  const parsed = parseMosquittoConf(
    lines ??
      (await readMosquittoConf(file).catch(error => {
        throw new ConfigError([{ place: file, ...faultOf(error) }]);
      })),
  );
  const db = databaseOf(parsed, sources.environment?.MOSQUITTO_PERSISTENCE_LOCATION);
  const lasting = chosenDataDir(sources) ?? (db && folderBeside(db));
  const keepsData = lasting !== undefined;
  // The name is the same at each start, so that a killed broker's folder is cleared and used again.
  const dataDir =
    lasting ?? join(tmpdir(), `godwit-${shortDigest(process.geteuid?.(), resolve(file))}`);
  const converted = await convertConf(parsed, { dataDir, keepsData, secretsFolder: null });
  const { tables, closed, dynsecFile: dynsec } = converted;
  if (!converted.hasListener)
    throw new ConfigError(closed.map(message => ({ place: file, message })));
  const notes = [
    ...closed,
    ...converted.bridgeNotes,
    ...converted.accessNotes,
    ...processNotes(parsed),
    // The log file and its types have no key, so only a migration loses them.
    ...converted.unmapped
      .filter(one => !/^(log_type|log_dest\s+file\s+[^\s#])/.test(one.text))
      .map(one => `${one.file}, line ${one.line}: "${one.text}" has no effect in Godwit`),
    ...(keepsData ? await changesSinceImport(dataDir, [db, dynsec]) : []),
  ];
  if (db !== undefined && !keepsData)
    notes.push(
      `persistence is off, because ${dirname(db)} is missing or not writable; correct persistence_location, and restart`,
    );
  if (dynsec !== undefined)
    notes.push(
      `${dynsec} is imported, but Godwit does not serve $CONTROL; manage users in the dashboard`,
    );
  // The database in a read-only folder is imported into the temporary folder at each start.
  const storage = tables.storage ?? (hasContent(db) ? { dataDir } : undefined);
  return {
    toml: stringify({ ...tables, storage, flows: tables.flows?.map(withStableName) }),
    notes,
    mosquitto: {
      db,
      dynsec,
      bridgeIds: parsed.bridges.map(localClientIdOf),
      autosaveSeconds: keepsData ? autosaveSecondsOf(parsed) : undefined,
      isTemporary: !keepsData,
      log: logSettingsOf(parsed.global),
    },
    bridgeFaults: converted.bridgeFaults,
  };
}

/** One sentence for each setting about the process that is not in force. */
function processNotes({ global }: ParsedConf): string[] {
  const [user, pidFile] = [global.find('user'), global.find('pid_file')];
  const staysRoot = user && process.geteuid?.() === 0 && !/^root(\s|$)/.test(user.value);
  return [staysRoot ? user : [], pidFile && process.title !== 'mosquitto' ? pidFile : []]
    .flat()
    .map(
      ({ name, source }) =>
        `${source.file}, line ${source.line}: ${name} applies only in the image, or with "godwit serve --as-mosquitto"`,
    );
}

/** The data directory that an option or a variable names. */
function chosenDataDir({
  dataDir,
  set = [],
  environment,
  defaultDataDir,
}: ConfigSources): string | undefined {
  const assigned = set.flatMap(one => /^\s*storage\.dataDir\s*=(.*)$/s.exec(one)?.[1] ?? []).at(-1);
  return dataDir ?? assigned ?? environment?.GODWIT__STORAGE__DATA_DIR ?? defaultDataDir;
}

/**
 * The path of Godwit's data folder beside `mosquitto.db`, or undefined if it cannot be made. The
 * broker then serves without saving, as Mosquitto does.
 */
function folderBeside(db: string): string | undefined {
  const folder = `${db}.godwit`;
  try {
    // Godwit's own data is never passed over. The start reports why it cannot be used.
    if (!statSync(folder, { throwIfNoEntry: false })) accessSync(dirname(db), constants.W_OK);
    return folder;
  } catch (error) {
    // A folder that cannot even be entered may hold data.
    return (error as NodeJS.ErrnoException).syscall === 'access' ? undefined : folder;
  }
}

/** One sentence for each file whose present content was not imported. */
async function changesSinceImport(
  dataDir: string,
  files: readonly (string | undefined)[],
): Promise<string[]> {
  const record = join(dataDir, importRecordName);
  if (!existsSync(record)) return [];
  const notes: string[] = [];
  for (const file of files.filter(hasContent)) {
    try {
      if (readFileSync(record, 'utf8').includes(await digestOf(file))) continue;
      notes.push(
        `${file} has changed since Godwit took over, and Godwit goes on with its own data. ` +
          `To import it instead, stop the broker and move ${dataDir} away. To ignore it, delete ${record}`,
      );
    } catch (error) {
      notes.push(`${file} ${whyUnreadable(error)}, so changes since its import go unnoticed`);
    }
  }
  return notes;
}

/** A flow's name identifies its waiting messages, so it must not change when other lines are added. */
function withStableName(flow: FlowSettings): FlowSettings {
  const [, remote, way] = /^(.*)_(in|out)\d*$/.exec(flow.name)!;
  return {
    ...flow,
    name: `${remote.slice(0, 19).replace(/_$/, '')}_${way}_${shortDigest(flow.from, flow.to)}`,
  };
}

function shortDigest(...values: readonly unknown[]): string {
  return hash('sha256', JSON.stringify(values)).slice(0, 8);
}
