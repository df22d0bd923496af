/** `godwit migrate`: imports another broker's data and configuration. */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { rmSync } from '@godwit/runtime/held-files';
import { ConfigError } from '@godwit/server';
import {
  databaseOf,
  hasContent,
  localClientIdOf,
  mapMosquittoConf,
  migrateMosquitto,
  type ParsedConf,
  parseMosquittoConf,
  readMosquittoConf,
} from '@godwit/server/internal';
import { Command } from 'commander';
import type { CliCommand } from '../cli-command.ts';
import { ExitCode } from '../exit-code.ts';
import { holdsData, reportText } from '../migration.ts';
import { HostPaths } from '../mosquitto-takeover/host-paths.ts';
import { withProgress } from '../progress.ts';
import { loadAsUser, serviceDataDir } from '../service-user/check-as-user.ts';
import { handOverData, writeForBroker } from '../service-user/ownership.ts';
import { serviceUserOf } from '../service-user/service-user.ts';
import { hasOwnSettings } from '../setup/config-file.ts';
import { offerReplace } from '../store/offer-replace.ts';
import { whenStopped } from '../store/when-stopped.ts';
import { UsageError } from '../usage-error.ts';

interface Values {
  readonly db?: string;
  readonly dataDir: string;
  readonly conf?: string;
  readonly passwd?: string;
  readonly acl?: string;
  readonly config: string;
  readonly replace?: boolean;
  readonly verbose?: boolean;
  readonly json?: boolean;
}

export function migrateCommand(): CliCommand {
  const parser = new Command('godwit migrate')
    .usage('<broker> [options]')
    .description('Takes over the data and the configuration of another broker.')
    .helpOption('--help', 'show this')
    .helpCommand(false);
  let run = async (): Promise<number> => ExitCode.failure;
  parser
    .command('mosquitto')
    .description('Takes over what Mosquitto 1.6 or later has saved. It must not be running.')
    .helpOption('--help', 'show this')
    .requiredOption('--data-dir <folder>', 'make the data directory of the broker there')
    .option('--db <file>', 'its mosquitto.db')
    .option('--conf <file>', 'the mosquitto.conf to convert')
    .option('--passwd <file>', 'the password_file for the new configuration')
    .option('--acl <file>', 'the acl_file for the new configuration')
    .option('--config <file>', 'write the configuration there', 'godwit.toml')
    .option('--replace', 'overwrite existing data and configuration')
    .option('-v, --verbose', 'list every item that is not migrated')
    .option('--json', 'print JSON')
    .action(values => {
      run = () => migrate(values).catch(offerReplace);
    });
  return { parser, run: () => whenStopped(run()) };
}

async function migrate(values: Values): Promise<number> {
  const { conf, passwd, acl, config, dataDir, replace = false } = values;
  const hasConfig = [conf, passwd, acl].some(file => file !== undefined);
  if (values.db === undefined && !hasConfig) {
    throw new UsageError('there is nothing to take over; expected --db, --conf, --passwd or --acl');
  }
  const replacing = `--replace, which may also delete the data in ${dataDir}`;
  if (hasConfig && !replace && hasOwnSettings(config)) {
    throw new UsageError(`${config} is there already; expected a new file, or ${replacing}`);
  }
  const paths = conf === undefined ? null : new HostPaths(conf);
  const lines = paths === null ? [] : await readMosquittoConf(conf!, path => paths.locate(path));
  const parsed = parseMosquittoConf(lines);
  const db = values.db ?? (await mountedDatabase(parsed, paths, dataDir));
  const mapped = await mapMosquittoConf(
    lines,
    resolve(dataDir),
    {
      passwordFile: passwd === undefined ? undefined : resolve(passwd),
      aclFile: acl === undefined ? undefined : resolve(acl),
    },
    dirname(resolve(config)),
    // The service has its data directory whatever the configuration says.
    db === undefined && resolve(dataDir) !== serviceDataDir,
  );
  const {
    unmapped,
    closed = [],
    bridgeNotes = [],
    secrets = [],
    accessNotes = [],
    dynsecFile: dynsec,
  } = mapped;
  const taken = secrets.find(({ path }) => !replace && existsSync(path));
  if (taken) throw new UsageError(`${taken.path} is there already; move it, or use ${replacing}`);
  const report =
    (db ?? dynsec) === undefined ? null : await migrateData(dynsec, parsed, { ...values, db });
  if (hasConfig) writeForBroker(config, mapped.toml);
  for (const { path, text } of secrets) {
    rmSync(path, { force: true });
    writeForBroker(path, text);
  }
  if (values.json === true) {
    process.stdout.write(
      `${JSON.stringify({ ...report, unmapped, closed, bridgeNotes, ...((dynsec || accessNotes.length > 0) && { accessNotes }) })}\n`,
    );
    return hasConfig ? checkResult(config, process.stderr) : ExitCode.success;
  }
  for (const [named, found] of paths?.moved ?? [])
    process.stdout.write(`${named} is ${found} here\n`);
  if (report !== null) process.stdout.write(reportText(report, values.verbose === true));
  if (hasConfig) {
    const end = unmapped.length > 0 ? ', see its end' : '';
    process.stdout.write(`${config}: ${unmapped.length} settings without equivalent${end}\n`);
    for (const sentence of [...closed, ...accessNotes, ...bridgeNotes])
      process.stdout.write(`${sentence}\n`);
    for (const { file, line, text } of values.verbose ? unmapped : []) {
      process.stdout.write(`  ${file}, line ${line}: ${text}\n`);
    }
  }
  return hasConfig ? checkResult(config, process.stdout) : ExitCode.success;
}

/** The `mosquitto.db` in a container's data folder, unless its import would replace data. */
async function mountedDatabase(
  parsed: ParsedConf,
  paths: HostPaths | null,
  dataDir: string,
): Promise<string | undefined> {
  const db = databaseOf(parsed);
  const isMounted =
    db !== undefined && paths?.moved.values().some(path => resolve(path) === dirname(db));
  return isMounted && hasContent(db) && !(await holdsData(dataDir)) ? db : undefined;
}

/** @returns the exit code, which is a failure if no broker could start with the file */
async function checkResult(file: string, output: NodeJS.WriteStream): Promise<number> {
  try {
    await loadAsUser(serviceUserOf(file), { file });
    return ExitCode.success;
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    output.write(`Fix this before the broker can start:\n${error.message}\n`);
    return ExitCode.failure;
  }
}

async function migrateData(
  dynsec: string | undefined,
  { bridges }: ParsedConf,
  values: Values,
): ReturnType<typeof migrateMosquitto> {
  const { db, dataDir, config } = values;
  const isForService = resolve(dataDir) === serviceDataDir;
  try {
    const replace = values.replace === true || !(await holdsData(dataDir));
    return await withProgress(
      `reading ${db ?? dynsec}`,
      migrateMosquitto({ db, dynsec, dataDir, replace, bridgeIds: bridges.map(localClientIdOf) }),
    );
  } finally {
    handOverData(dataDir, serviceUserOf(isForService ? '/etc/godwit/godwit.toml' : config));
  }
}
