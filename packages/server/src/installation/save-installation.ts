/** Adds the configuration and its files to a backup. It blocks, so keep it out of the broker's process. */
import { hash, randomUUID } from 'node:crypto';
import { existsSync, readFileSync, type Stats, statSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { NodeDisk } from '@godwit/storage-local';
import type { Config } from '../config/config.ts';
import type { LoadedConfig } from '../config/config-sources.ts';
import {
  encryptedName,
  type InstallationNote,
  installationNoteName,
  installationProblems,
  plainName,
} from '../data/installation-note.ts';
import { accounts } from './accounts.ts';
import { certbotFiles, certbotLink } from './certbot-files.ts';
import { foldersAbove, namedFiles, neededFolders, outsideNeeds, setupFiles } from './find-files.ts';
import {
  checkedInstallation,
  groupName,
  type Installation,
  type SavedEntry,
  type SavedFile,
} from './installation.ts';
import { overridesOf } from './overrides.ts';
import { matchesIn } from './read-files.ts';
import { encrypt, plain } from './recovery-key.ts';
import { type RootCopies, readRootCopies, rootCopiesFile, setupIdOf } from './root-copies.ts';
import { hiddenPaths, unitFolders, unitNeeds, unitsOf } from './unit-files.ts';

/** Upper bound on the size of all files together, because they are encrypted in memory. */
const filesMibMax = 32;
/** A restored broker starts without certbot's own files, so a backup that lacks them has not failed. */
const certbotNeed = `certbot's own files (to include them, repeat "godwit setup --backup" as root)`;

/**
 * A file that cannot be read does not fail the backup, because the data is worth saving without it.
 * @param config has `storage.backup.installation`
 * @param sources the configuration as it was loaded, with the origins of its values
 * @returns the files that the backup lacks, each with the reason
 */
export async function saveInstallation(
  backup: string,
  config: Config,
  configFile: string | undefined,
  sources?: Pick<LoadedConfig, 'config' | 'places'>,
): Promise<readonly string[]> {
  const publicKey = config.storage.backup!.installation!;
  let content: Buffer | undefined;
  let leftOut: readonly string[];
  let needs: readonly string[] | undefined;
  try {
    if (configFile === undefined) throw new Error('the broker has no configuration file');
    const installation = checkedInstallation({
      ...collect(resolve(configFile), config, publicKey),
      overrides: sources && overridesOf(sources),
    });
    content = await encrypt(Buffer.from(JSON.stringify(installation)), publicKey);
    ({ leftOut, needs } = installation);
  } catch (error) {
    leftOut = [`the installation (${(error as Error).message})`];
  }
  const setupId = setupIdOf(configFile, publicKey);
  const note: InstallationNote = {
    ...(content && { sha256: hash('sha256', content) }),
    setupId,
    leftOut,
    needs,
  };
  const options = { mode: 0o600, flush: true };
  if (content)
    writeFileSync(join(backup, publicKey === plain ? plainName : encryptedName), content, options);
  writeFileSync(join(backup, installationNoteName), JSON.stringify(note), options);
  await NodeDisk.readOnly(backup).syncDirectory();
  const [problem] = await installationProblems(backup);
  if (problem !== undefined) throw new Error(`the drive has changed ${join(backup, problem.file)}`);
  return leftOut;
}

/** The content for {@link rootCopiesFile}. Call this with the rights of the user who ran setup. */
export async function rootCopiesText(configFile: string, publicKey: string): Promise<string> {
  const files = [...new Set(setupFiles(configFile))].filter(isFile).map(async path => {
    const content = await encrypt(readFileSync(path), publicKey);
    return { ...fileOf(path, statSync(path)), content: content.toString('base64'), isCopy: true };
  });
  const copies: RootCopies = {
    publicKey,
    id: randomUUID(),
    files: await Promise.all(files),
    neededFolders: unitFolders(configFile),
    needs: unitNeeds(configFile),
  };
  return JSON.stringify(copies);
}

function collectFiles(
  configFile: string,
  config: Config,
  publicKey: string,
): Pick<Installation, 'files' | 'leftOut' | 'needs'> {
  const named = namedFiles(configFile, config);
  const needed = new Set([...setupFiles(configFile, config), ...named]);
  // The setup of version 0.6.0 has copied the hidden files too.
  const hidden = hiddenPaths(configFile).filter(path => !needed.has(path));
  const copies =
    readRootCopies(configFile, publicKey)?.files.filter(one => !hidden.includes(one.path)) ?? [];
  const onlyForRenewal = certbotFiles(named).filter(path => !named.includes(path));
  const needs: string[] = [];
  const files: SavedFile[] = [];
  const leftOut: string[] = [];
  let roomBytes = filesMibMax * 1024 ** 2;
  for (const path of new Set([
    configFile,
    rootCopiesFile(configFile),
    ...copies.map(one => one.path),
    ...needed,
  ])) {
    // Setup has listed and copied the files of a folder that the broker may not read.
    if (copies.some(one => one.path.startsWith(`${path}/`))) continue;
    let stats: Stats | undefined;
    try {
      stats = statSync(path);
      if (!stats.isFile()) throw new Error('it is no regular file, or a closed folder');
      if (stats.size > roomBytes) throw new Error(`the files exceed ${filesMibMax} MiB`);
      files.push({ ...fileOf(path, stats), content: readFileSync(path, 'base64') });
      roomBytes -= stats.size;
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      const copy = code === 'EACCES' && copies.find(one => one.path === path);
      // In a closed folder, the broker cannot see whether the copy is current.
      if (copy && (!stats || secondsOf(stats) === copy.modifiedSeconds)) files.push(copy);
      else if (onlyForRenewal.includes(path)) needs.push(certbotNeed);
      else if (code === 'EACCES')
        leftOut.push(`${path} (the broker may not read it, and has no current copy)`);
      else if (code !== 'ENOENT') leftOut.push(`${path} (${message})`);
      else if (needed.has(path)) leftOut.push(`${path} (it does not exist)`);
    }
  }
  return { files, leftOut, needs };
}

function collect(configFile: string, config: Config, publicKey: string): Installation {
  const { files, leftOut, needs = [] } = collectFiles(configFile, config, publicKey);
  const dataDir = resolve(config.storage.dataDir!);
  const copies = readRootCopies(configFile, publicKey);
  const needed = neededFolders(configFile, config, copies?.neededFolders).filter(path =>
    existsSync(path),
  );
  const above = [dataDir, ...needed, ...files.map(({ path }) => path)].flatMap(foldersAbove);
  const folders = [...new Set([dataDir, ...needed, ...above])]
    .filter(path => existsSync(path))
    .sort();
  return {
    version: 1,
    configFile,
    dataDir,
    backupFolder: resolve(config.storage.backup!.folder),
    workingFolder: process.cwd(),
    isCluster: config.cluster !== undefined,
    units: unitsOf(configFile),
    folders: folders.map(path => entryOf(path, statSync(path))),
    files,
    leftOut,
    neededFolders: needed,
    groups: unitsOf(configFile).length > 0 ? serviceGroups() : [],
    needs: [...new Set([...(copies?.needs ?? []), ...outsideNeeds(configFile, config), ...needs])],
  };
}

/** The groups that list the service's user as a member, and those that its unit adds. */
function serviceGroups(): string[] {
  const listed = matchesIn('/etc/group', /^([\w.-]+):.*[:,]godwit(?:,|$)/gm);
  // Root's groups say nothing about the service, if root makes a backup by hand.
  const own = process.getuid!() === 0 ? [] : process.getgroups!();
  const added = [...accounts('group')].filter(([, id]) => own.includes(id)).map(([name]) => name);
  return [...new Set([...listed, ...added])].filter(
    name => name !== 'godwit' && groupName.test(name),
  );
}

const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile();

const secondsOf = ({ mtimeMs }: Stats): number => Math.floor(mtimeMs / 1000);

function fileOf(path: string, stats: Stats): Omit<SavedFile, 'content'> {
  return { ...entryOf(path, stats), modifiedSeconds: secondsOf(stats), link: certbotLink(path) };
}

function entryOf(path: string, { uid, gid, mode }: Stats): SavedEntry {
  const nameOf = (kind: 'passwd' | 'group', id: number): string =>
    accounts(kind)
      .entries()
      .find(([, number]) => number === id)?.[0] ?? `${id}`;
  return { path, owner: nameOf('passwd', uid), group: nameOf('group', gid), mode: mode & 0o7777 };
}
