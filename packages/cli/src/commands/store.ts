/** `godwit store`: looks after the data directory of a broker. */
import { createReadStream, existsSync, openSync } from 'node:fs';
import { join, resolve } from 'node:path';
import {
  backupStore,
  compactStore,
  exportStore,
  importStore,
  inspectStore,
  repairStore,
  restoreStore,
  verifyStore,
} from '@godwit/server/data';
import { DamageError, hasManifest, setAsideLosses, setAsideText } from '@godwit/server/internal';
import { Command } from 'commander';
import { integer } from '../arguments/numbers.ts';
import type { CliCommand } from '../cli-command.ts';
import { ExitCode } from '../exit-code.ts';
import { JoinedOutput } from '../joined-output.ts';
import { linesOf } from '../lines.ts';
import { withProgress } from '../progress.ts';
import { handOverData } from '../service-user/ownership.ts';
import { offerReplace } from '../store/offer-replace.ts';
import { filling, isDatabase, isUrl, reading } from '../store/store-place.ts';
import { damageText, savedText, storeText } from '../store/store-text.ts';
import { TextFile } from '../store/text-file.ts';
import { whenStopped } from '../store/when-stopped.ts';
import { UsageError } from '../usage-error.ts';

interface Values {
  readonly json?: boolean;
  readonly top: number;
  readonly config?: string;
  readonly since?: string;
  readonly out?: string;
  readonly replace?: boolean;
}

const summary =
  'Manages the data of a broker. While that runs, only backup works on its directory, ' +
  'and all actions that only read work on its database.';
const placeHelp = "the data directory; for a database, its URL or the broker's .toml file";
const queuesMax = 1_000_000;
/** Longest JSON line of an archive, about the most that a string can hold. */
const archiveLineBytesMax = 500_000_000;

export function storeCommand(): CliCommand {
  const parser = new Command('godwit store')
    .usage('<action> [options]')
    .description(summary)
    .helpOption('--help', 'show this')
    .helpCommand(false);
  let run = async (): Promise<number> => ExitCode.failure;
  const action = (name: string, description: string): Command =>
    parser
      .command(name)
      .description(description)
      .helpOption('--help', 'show this')
      .argument('<folder>', placeHelp);
  const json = ['--json', 'print JSON'] as const;
  action('inspect', 'Summarizes the stored data.')
    .option(
      '--top <count>',
      'sessions shown, and as many streams, work queues and flows',
      integer(0, queuesMax),
      10,
    )
    .option(...json)
    .action((folder, values) => {
      run = () => reading(folder, copy => inspect(copy, values));
    });
  action('verify', 'Checks all files; exits with 1 if any is damaged.')
    .option(...json)
    .action((folder, values) => {
      run = () => reading(folder, copy => verify(copy, values));
    });
  action('compact', 'Rewrites the files to free unused space.')
    .option(...json)
    .action((folder, values) => {
      run = () => compact(folder, values);
    });
  action('export', 'Exports all data as JSON lines.')
    .option('-o, --out <file>', 'write there instead of standard output')
    .action((folder, values) => {
      run = () => reading(folder, copy => exportTo(copy, values));
    });
  action('import', 'Creates a data directory from an export.')
    .argument('[file]', 'read this instead of standard input')
    .option('--replace', 'remove what the folder holds')
    .action((folder, file, values) => {
      run = () => importFrom(folder, file, values).catch(offerReplace);
    });
  action('backup', 'Copies it consistently, even while the broker runs.')
    .argument('<backup>', 'a new folder')
    .option('-c, --config <file>', 'also save this configuration and its files')
    .option('--since <backup>', 'share unchanged files with this earlier backup')
    .option('--replace', 'replace the backup in that folder, once the new one is verified')
    .action((folder, target, values) => {
      run = () =>
        reading(folder, copy => backup(copy, ofFolder(target), values)).catch(error =>
          hasManifest(target) ? offerReplace(error) : Promise.reject(error),
        );
    });
  action('restore', 'Restores the data directory from a backup.')
    .argument('<backup>', 'the folder that backup made')
    .option('--replace', 'remove what the folder holds')
    .action((folder, source, values) => {
      run = () => restore(folder, ofFolder(source), values).catch(offerReplace);
    });
  action('repair', 'Saves everything readable into a new folder; exits with 1 if anything is lost.')
    .argument('<repaired>', 'a new folder')
    .action((folder, target) => {
      run = () => repair(folder, ofFolder(target));
    });
  return { parser, run: () => whenStopped(run()) };
}

/** @throws UsageError for a database, which only the first argument can name */
function ofFolder(path: string): string {
  if (!isUrl(path)) return path;
  throw new UsageError('only the first argument can be a database; the second one is a folder');
}

async function backup(folder: string, target: string, values: Values): Promise<number> {
  const { since, replace, config } = values;
  if (replace && config === undefined) {
    const { finishBackup, hasInstallation } = await import('@godwit/server/internal');
    for (const one of [folder, target]) await finishBackup(one);
    if (hasInstallation(target) && !hasInstallation(folder))
      throw new Error(
        `${target} has a configuration and keys that would be lost; add --config FILE`,
      );
  }
  const { copiedBytes, linkedBytes, keptAs } = await withProgress(
    'backing up',
    config === undefined
      ? backupStore(folder, target, since, replace)
      : backupWithFiles(folder, target, config, values),
  );
  const shared =
    since === undefined ? '' : `, ${linkedBytes.toLocaleString('en')} shared with ${since}`;
  process.stdout.write(
    `${target} is verified: ${copiedBytes.toLocaleString('en')} bytes copied${shared}\n`,
  );
  if (keptAs !== undefined) {
    process.stderr.write(
      `warning: the replaced backup was of other data, so it is kept as ${keptAs}; check that the disk of ${folder} is mounted\n`,
    );
  }
  for (const loss of await setAsideLosses(target))
    process.stdout.write(`lost earlier: ${setAsideText(loss)}\n`);
  return ExitCode.success;
}

/** Fails if a file is left out, so that an incomplete backup never replaces a whole one. */
async function backupWithFiles(
  folder: string,
  target: string,
  file: string,
  { since, replace = false }: Values,
): ReturnType<typeof backupStore> {
  const { loadConfig, readConfig } = await import('@godwit/server');
  const { saveInstallation, writeBackup } = await import('@godwit/server/internal');
  const { isDataDir } = await import('@godwit/server/internal/config');
  const sources = { file, environment: process.env };
  // `folder` may be a snapshot, but a restore must fill the directory that the configuration names.
  const { dataDir: named, url } = (await loadConfig(sources).catch(() => null))?.storage ?? {};
  const loaded = await readConfig({
    ...sources,
    dataDir: named && (url !== undefined || isDataDir(named)) ? undefined : resolve(folder),
  });
  const { config } = loaded;
  if (config.storage.backup?.installation === undefined)
    throw new Error(
      `${file} lacks storage.backup.installation; "godwit setup --backup FOLDER" sets it`,
    );
  return writeBackup(folder, target, since, replace, async staging => {
    const leftOut = await saveInstallation(staging, config, file, loaded);
    if (leftOut.length > 0) throw new Error(`cannot save ${leftOut.join(', ')}`);
  });
}

async function restore(folder: string, source: string, { replace }: Values): Promise<number> {
  const fill = (target: string): Promise<unknown> =>
    workIn(target, 'restoring', restoreStore(target, source, replace === true));
  await filling(folder, replace === true, fill, source);
  process.stdout.write(`restored ${isDatabase(folder) ? 'the database' : folder} from ${source}\n`);
  if (!hasManifest(source)) {
    process.stderr.write(
      `godwit store: ${source} has no backup.json, so the ends of its logs could not be checked\n`,
    );
  }
  return ExitCode.success;
}

async function repair(folder: string, target: string): Promise<number> {
  const report = await reading(folder, copy =>
    withProgress('repairing', repairStore(copy, target)),
  );
  for (const place of report.corrected ?? [])
    process.stdout.write(`corrected: ${place}: a flipped bit in this record\n`);
  for (const place of report.recovered ?? []) process.stdout.write(`not lost: ${place}\n`);
  for (const loss of report.lost) process.stdout.write(`lost: ${loss}\n`);
  process.stdout.write(savedText(target, report));
  const step = isDatabase(folder)
    ? `run "godwit store restore URL ${target} --replace"`
    : `move ${folder} away and put ${target} in its place, with the same owner`;
  process.stderr.write(
    `godwit store: to use it, ${step}\n` +
      'godwit store: if you have flows, they then stay paused until you run "godwit ctl flows continue"\n',
  );
  return report.lost.length === 0 ? ExitCode.success : ExitCode.failure;
}

async function inspect(folder: string, { json, top }: Values): Promise<number> {
  const report = await readable(workIn(folder, 'inspecting', inspectStore(folder, top)), json);
  if (report === null) return ExitCode.failure;
  process.stdout.write(json === true ? `${JSON.stringify(report)}\n` : storeText(report));
  return ExitCode.success;
}

async function verify(folder: string, { json }: Values): Promise<number> {
  const isGood = (await readable(workIn(folder, 'verifying', verifyStore(folder)), json)) !== null;
  if (!isGood) return ExitCode.failure;
  const setAside = await setAsideLosses(folder);
  const hasLosses = setAside.length > 0;
  const losses = setAside.map(loss => `lost earlier: ${setAsideText(loss)}\n`).join('');
  process.stdout.write(
    json === true
      ? `${JSON.stringify({ problems: [], ...(hasLosses && { setAside }) })}\n`
      : `${losses}everything ${hasLosses ? 'else ' : ''}is as it was written\n`,
  );
  return ExitCode.success;
}

async function compact(folder: string, { json }: Values): Promise<number> {
  if (isDatabase(folder)) throw new UsageError('a running broker compacts its database by itself');
  const sizes = await workIn(folder, 'compacting', compactStore(folder));
  const { sizeBefore, sizeAfter } = sizes;
  const text = `${sizeBefore.toLocaleString('en')} bytes before, ${sizeAfter.toLocaleString('en')} after\n`;
  process.stdout.write(json === true ? `${JSON.stringify(sizes)}\n` : text);
  return ExitCode.success;
}

async function exportTo(folder: string, { out }: Values): Promise<number> {
  if (out === undefined) {
    const output = new JoinedOutput(process.stdout);
    await exportStore(folder, async line => {
      await output.write(Buffer.from(line));
    }).finally(() => handOver(folder));
    await output.flush();
  } else {
    await TextFile.write(out, file =>
      workIn(
        folder,
        'exporting',
        exportStore(folder, line => file.add(line)),
      ),
    );
  }
  return ExitCode.success;
}

async function importFrom(
  folder: string,
  file: string | undefined,
  { replace }: Values,
): Promise<number> {
  const input =
    file === undefined ? process.stdin : createReadStream(file, { fd: openSync(file, 'r') });
  const lines = linesOf(input, archiveLineBytesMax);
  const count = await filling(folder, replace === true, target =>
    workIn(target, 'importing', importStore(target, lines, replace === true)),
  );
  process.stderr.write(`godwit store: took ${count.toLocaleString('en')} records\n`);
  return ExitCode.success;
}

/** Shows the progress of work that may create files in `folder`, and gives them to its owner. */
function workIn<T>(folder: string, label: string, work: Promise<T>): Promise<T> {
  return withProgress(label, work).finally(() => handOver(folder));
}

/** Leaves alone a mistyped path, which holds no data, and a read-only disk. */
function handOver(folder: string): void {
  if (!['godwit.json', 'import.unfinished'].some(name => existsSync(join(folder, name)))) return;
  try {
    handOverData(folder);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EROFS') throw error;
  }
}

/** Awaits `work`. If the data is damaged, prints the damage and returns null. */
async function readable<T>(work: Promise<T>, json: boolean | undefined): Promise<T | null> {
  try {
    return await work;
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
    const { problems } = error;
    process.stdout.write(
      json === true ? `${JSON.stringify({ problems })}\n` : damageText(problems),
    );
    process.stderr.write(`godwit store: ${error.message}\n`);
    return null;
  }
}
