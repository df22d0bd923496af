/**
 * Finds the unprivileged user for whom root writes or checks a configuration, and reads files with
 * that user's rights.
 */
import { execFileSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { UsageError } from '../usage-error.ts';

export interface ServiceUser {
  readonly name: string;
  readonly uid: number;
  readonly gid: number;
}

export const isRoot = (): boolean => process.geteuid?.() === 0;

/** Looks up a user of this machine by name or number. */
function findUser(name: string): ServiceUser | undefined {
  try {
    const line = execFileSync('getent', ['passwd', '--', name], { encoding: 'utf8' });
    const [found, , uid, gid] = line.split(':');
    return { name: found, uid: Number(uid), gid: Number(gid) };
  } catch {
    return undefined;
  }
}

/** @throws UsageError unless the user exists and this process may act as that user */
export function namedUser(name: string): ServiceUser {
  const user = findUser(name);
  if (user === undefined) throw new UsageError(`--user: this machine has no user ${name}`);
  if (!isRoot() && user.uid !== process.geteuid?.())
    throw new UsageError(`checking as user ${name} needs root; use sudo`);
  return user;
}

/** Whether `path` is directly in the service's configuration folder. */
export function isServiceFile(path: string): boolean {
  return dirname(resolve(path)) === '/etc/godwit';
}

/**
 * The user `godwit`, if root runs this command and the file is in that user's configuration folder
 * or the folder has that user's group.
 */
export function serviceUserOf(file: string): ServiceUser | undefined {
  if (!isRoot()) return undefined;
  const gid = statSync(dirname(resolve(file)), { throwIfNoEntry: false })?.gid ?? 0;
  if (gid === 0 && !isServiceFile(file)) return undefined;
  const user = findUser('godwit');
  return isServiceFile(file) || user?.gid === gid ? user : undefined;
}

/**
 * Runs `work` with the file permissions of `user`. They apply to the whole process, so load all
 * modules first: the user may be unable to read them.
 */
export async function asUser<T>(user: ServiceUser | undefined, work: () => Promise<T>): Promise<T> {
  if (user === undefined || !isRoot()) return work();
  const [groups, gid] = [process.getgroups!(), process.getegid!()];
  process.setgroups!([user.gid, ...groupsOf(user)]);
  process.setegid!(user.gid);
  process.seteuid!(user.uid);
  try {
    return await work();
  } finally {
    process.seteuid!(0);
    process.setegid!(gid);
    process.setgroups!(groups);
  }
}

/** The user's groups, such as `ssl-cert`. A user who exists only below `--root` has none. */
function groupsOf({ name, uid }: ServiceUser): number[] {
  if (findUser(name)?.uid !== uid) return [];
  return execFileSync('id', ['-G', name], { encoding: 'utf8' }).trim().split(' ').map(Number);
}
