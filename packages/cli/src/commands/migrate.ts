/** `godwit migrate`: imports another broker's data and configuration. */
import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { ConfigError, loadConfig } from '@godwit/server';
import {
  type MigrationReport,
  mapMosquittoConf,
  migrateMosquitto,
  readMosquittoConf,
} from '@godwit/server/data';
import { Command } from 'commander';
import type { CliCommand } from '../cli-command.ts';
import { ExitCode } from '../exit-code.ts';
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
      run = () => migrate(values);
    });
  return { parser, run: () => whenStopped(run()) };
}

async function migrate(values: Values): Promise<number> {
  const { db, conf, passwd, acl, config, dataDir, replace = false } = values;
  const hasConfig = [conf, passwd, acl].some(file => file !== undefined);
  if (db === undefined && !hasConfig) {
    throw new UsageError('there is nothing to take over; expected --db, --conf, --passwd or --acl');
  }
  if (hasConfig && !replace && existsSync(config)) {
    throw new UsageError(`${config} is there already; expected a new file, or --replace`);
  }
  const mapped = mapMosquittoConf(
    conf === undefined ? [] : await readMosquittoConf(conf),
    resolve(dataDir),
    {
      passwordFile: passwd === undefined ? undefined : resolve(passwd),
      aclFile: acl === undefined ? undefined : resolve(acl),
    },
    dirname(resolve(config)),
  );
  const { unmapped, closed = [], bridgeNotes = [], secrets = [] } = mapped;
  const taken = secrets.find(({ path }) => !replace && existsSync(path));
  if (taken) throw new UsageError(`${taken.path} is there already; move it, or use --replace`);
  const report = db === undefined ? null : await migrateMosquitto({ db, dataDir, replace });
  if (hasConfig) await writeFile(config, mapped.toml);
  for (const { path, text } of secrets) {
    await rm(path, { force: true });
    await writeFile(path, text, { mode: 0o600, flag: 'wx' });
  }
  if (values.json === true) {
    process.stdout.write(`${JSON.stringify({ ...report, unmapped, closed, bridgeNotes })}\n`);
    return ExitCode.success;
  }
  if (report !== null) process.stdout.write(reportText(report, values.verbose === true));
  if (hasConfig) {
    const end = unmapped.length > 0 ? ', see its end' : '';
    process.stdout.write(`${config}: ${unmapped.length} settings without equivalent${end}\n`);
    for (const sentence of [...closed, ...bridgeNotes]) process.stdout.write(`${sentence}\n`);
    for (const { file, line, text } of values.verbose ? unmapped : []) {
      process.stdout.write(`  ${file}, line ${line}: ${text}\n`);
    }
    await loadConfig({ file: config }).catch(error => {
      if (!(error instanceof ConfigError)) throw error;
      process.stdout.write(`Fix this before the broker can start:\n${error.message}\n`);
    });
  }
  return ExitCode.success;
}

function reportText({ version, counts, left }: MigrationReport, isVerbose: boolean): string {
  const { session, subscription, message, retained, unpublished } = counts;
  const lines = [
    `version ${version} of mosquitto.db: taken over`,
    `  ${session} sessions, ${subscription} subscriptions, ${retained} retained messages`,
    `  ${message} messages that wait or are in flight`,
    `  ${unpublished} messages of QoS 2 that clients have not released yet`,
  ];
  const reasons = Map.groupBy(left, ({ reason }) => reason);
  if (left.length > 0) lines.push('not taken over');
  for (const [reason, items] of reasons) {
    lines.push(`  ${items.length} ${reason}`);
    // Quote the names: they may contain anything, including line feeds.
    if (isVerbose) for (const { what } of items) lines.push(`    ${JSON.stringify(what)}`);
  }
  return `${lines.join('\n')}\n`;
}
