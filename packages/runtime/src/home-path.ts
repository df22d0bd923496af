/** Expands `~` in paths that no shell has seen, such as those in a configuration file. */
import { readdirSync, statSync } from 'node:fs';
import { homedir } from 'node:os';

/**
 * Replaces a leading `~` with the home folder. The path stays as it is if it names a file or a
 * folder with content, because version 0.1.0 stored data in a folder that was called `~`.
 */
export function expandHome(path: string): string {
  if (!/^~($|[/\\])/.test(path) || holdsData(path)) return path;
  return homeFolder() + path.slice(1);
}

/** @throws Error with the code `ENOENT` if the user has no home folder, as may be the case in a container */
export function homeFolder(): string {
  try {
    return homedir();
  } catch (cause) {
    const error = new Error('this user has no home folder; set the variable HOME', { cause });
    throw Object.assign(error, { code: 'ENOENT' });
  }
}

function holdsData(path: string): boolean {
  try {
    return !statSync(path).isDirectory() || readdirSync(path).length > 0;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EACCES';
  }
}
