/** The part of a backup that has the configuration and its files, and how to read it. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { z } from 'zod';
import { nodeAt } from '../config/schema-node.ts';
import { backupsIn } from '../data/backup/backup-names.ts';
import { finishBackup, hasData } from '../data/data-folder.ts';
import { encryptedName, installationProblems, plainName } from '../data/installation-note.ts';
import type { Override } from './overrides.ts';
import { decrypt } from './recovery-key.ts';

/** A file or a folder. Its owner and group are names, or numbers if they have no name. */
export interface SavedEntry {
  readonly path: string;
  readonly owner: string;
  readonly group: string;
  readonly mode: number;
}

export interface SavedFile extends SavedEntry {
  readonly modifiedSeconds: number;
  /** The content in base64. */
  readonly content: string;
  /** The content is setup's copy of a file of root, and has its own layer of encryption. */
  readonly isCopy?: boolean | undefined;
  /** The text of the link that the file was, if certbot needs it to be one. */
  readonly link?: string | undefined;
}

export interface Installation {
  readonly version: 1;
  readonly configFile: string;
  readonly dataDir: string;
  readonly backupFolder: string;
  /** The relative paths in the configuration start here. */
  readonly workingFolder: string;
  readonly isCluster: boolean;
  /** The systemd units that start the broker; empty if it is no service. */
  readonly units: readonly ('godwit.service' | 'godwit.socket')[];
  /** The data directory, and all folders above it and above the files. Parents come first. */
  readonly folders: readonly SavedEntry[];
  readonly files: readonly SavedFile[];
  /** The files that the backup lacks, each with the reason. */
  readonly leftOut: readonly string[];
  /** The settings from variables and options. Version 0.5.0 saved none, nor the fields below. */
  readonly overrides?: readonly Override[] | undefined;
  /** Those of `folders` that must exist at a start, although they have no saved file. */
  readonly neededFolders?: readonly string[] | undefined;
  /** The further groups of the service's user. */
  readonly groups?: readonly string[] | undefined;
  /** What a new machine must provide, because no backup can hold it. */
  readonly needs?: readonly string[] | undefined;
}

/** The names of groups that a restore can pass to `systemd-sysusers`. */
export const groupName: RegExp = /^\w[\w.-]*$/;

/** A restore prints these texts, and a control character could hide a line of its list. */
const text = z.string().regex(/^\P{Cc}+$/u);
const path = text.refine(value => resolve(value) === value, 'expected a full path');
const entry = z.object({ path, owner: text, group: text, mode: z.int().min(0).max(0o7777) });
const schema: z.ZodType<Installation> = z.object({
  version: z.literal(1),
  configFile: path,
  dataDir: path,
  backupFolder: path,
  workingFolder: path,
  isCluster: z.boolean(),
  units: z.array(z.enum(['godwit.service', 'godwit.socket'])),
  folders: z.array(entry),
  files: z.array(
    entry.extend({
      modifiedSeconds: z.int(),
      content: z.string(),
      isCopy: z.boolean().optional(),
      link: text.optional(),
    }),
  ),
  leftOut: z.array(text),
  overrides: z
    .array(
      z.object({
        key: text.refine(key => nodeAt(key.split('.')) !== undefined, 'expected a known key'),
        value: z.union([z.string(), z.number(), z.boolean()]),
        source: text,
      }),
    )
    .optional(),
  neededFolders: z.array(path).optional(),
  groups: z.array(z.string().regex(groupName)).optional(),
  needs: z.array(text).optional(),
});

/** @throws Error if a restore would refuse the value */
export function checkedInstallation(value: unknown): Installation {
  const { data, error } = schema.safeParse(value);
  if (data !== undefined) return data;
  const [{ path: key, message }] = error.issues;
  throw new Error(
    `this version of Godwit cannot use the installation: ${key.join('.')}: ${message}`,
  );
}

/** Resolves with `folder` if it is a backup, and otherwise with the newest scheduled backup in it. */
export async function findBackup(folder: string): Promise<string> {
  await finishBackup(folder);
  if (await hasData(folder)) return folder;
  const newest = (await backupsIn(folder)).at(-1);
  if (newest === undefined) throw new Error(`${folder} has no backup; is its disk mounted?`);
  return join(folder, newest);
}

/** Reads and decrypts all files. `askKey` is called only if they are encrypted. */
export async function readInstallation(
  backup: string,
  askKey: () => Promise<string>,
): Promise<Installation> {
  const [problem] = await installationProblems(backup);
  if (problem !== undefined) throw new Error(`${join(backup, problem.file)}: ${problem.what}`);
  const name = [encryptedName, plainName].find(one => existsSync(join(backup, one)));
  if (name === undefined) throw new Error(`${backup} has only data, and no configuration`);
  const stored = await readFile(join(backup, name));
  if (name === plainName) return checkedInstallation(JSON.parse(`${stored}`));
  const key = await askKey();
  const installation = checkedInstallation(JSON.parse(`${await decrypt(stored, key)}`));
  const files = installation.files.map(async file => {
    if (!file.isCopy) return file;
    const content = await decrypt(Buffer.from(file.content, 'base64'), key);
    return { ...file, content: content.toString('base64') };
  });
  return { ...installation, files: await Promise.all(files) };
}
