/** Skips the tests of programs that are not installed. */
import { spawnSync } from 'node:child_process';

/** Whether `command` can be started here. */
export function isInstalled(command: string, ...args: string[]): boolean {
  return spawnSync(command, args, { stdio: 'ignore' }).status === 0;
}

/**
 * The value for a test's `skip`. For "PACKAGE is not installed" it adds the command that installs
 * that Debian package.
 * @throws Error in CI, where nothing may be missing
 */
export function skipWhereMissing(missing: string | false): string | false {
  if (missing === false) return false;
  if (process.env.CI !== undefined) throw new Error(missing);
  return missing.replace(/^(\S+) is not installed$/, '$&: sudo apt-get install $1');
}
