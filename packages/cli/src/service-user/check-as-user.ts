/** Loads a configuration as the service would: with its user's rights, and from its folder. */
import { closeSync, existsSync, openSync, readdirSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { type Config, ConfigError, type ConfigSources, loadConfig } from '@godwit/server';
import { shellWord } from '../run-program.ts';
import { asUser, isServiceFile, type ServiceUser } from './service-user.ts';

/** The packaged unit passes this folder to `--data-dir`. */
export const serviceDataDir = '/var/lib/godwit';

/** @throws ConfigError for an invalid configuration, or a file that `user` cannot use */
export async function loadAsUser(
  user: ServiceUser | undefined,
  sources: ConfigSources & { readonly file: string },
): Promise<Config> {
  // This also loads the modules that the checks need.
  const config = await loadConfig(sources);
  if (user === undefined) return config;
  const [file, here] = [resolve(sources.file), process.cwd()];
  const isService = isServiceFile(file);
  // systemd starts a service in `/`, so a relative path means something else there.
  if (isService) process.chdir('/');
  try {
    return await asUser(user, async () => {
      await loadConfig({ ...sources, file }).catch(error => {
        throw error instanceof ConfigError ? withAdvice(error, user, isService) : error;
      });
      const dataDir = config.storage.dataDir ?? (isService ? serviceDataDir : undefined);
      if (dataDir !== undefined) checkData(dataDir, user, file);
      return config;
    });
  } finally {
    process.chdir(here);
  }
}

function withAdvice(error: ConfigError, { name, gid }: ServiceUser, isService: boolean): Error {
  const denied = `; user ${name} needs it: chgrp ${gid} FILE && chmod g+r FILE, and a way through its folders`;
  const relative = '; the service starts in /, so give the full path';
  return new ConfigError(
    error.issues.map(({ place, message, systemCode }) => {
      if (systemCode === 'EACCES' || systemCode === 'EPERM')
        return { place, message: message + denied };
      const isMissing = isService && systemCode === 'ENOENT';
      return { place, message: isMissing ? message + relative : message };
    }),
  );
}

/** @throws ConfigError if the current user cannot write a file of the data directory */
function checkData(dataDir: string, { name }: ServiceUser, place: string): void {
  // systemd creates the directory, and repairs it if its owner is wrong.
  if (!existsSync(dataDir)) return;
  if (dataDir === serviceDataDir && statSync(dataDir).uid === 0) return;
  const visit = (folder: string): void => {
    for (const entry of readdirSync(folder, { withFileTypes: true })) {
      const path = join(folder, entry.name);
      if (entry.isFile()) closeSync(openSync(path, 'r+'));
      else if (entry.isDirectory() && entry.name !== 'lost+found') visit(path);
    }
  };
  try {
    visit(dataDir);
  } catch (error) {
    const { code, path } = error as NodeJS.ErrnoException;
    // A running broker removes files at any time.
    if (code === 'ENOENT') return;
    const fix = `chown -R ${name}: ${shellWord(dataDir)}`;
    throw new ConfigError([{ place, message: `user ${name} cannot write ${path}; run ${fix}` }]);
  }
}
