/** Installs npm packages that only these tests need into the tests' cache. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { cachedFolder } from '../../support/install.ts';

/** Returns the folder whose `node_modules` holds `packages`. */
export function npmPackages(...packages: string[]): string {
  return cachedFolder(packages, folder => {
    const flags = ['--prefix', folder, '--ignore-scripts', '--no-audit', '--loglevel=error'];
    execFileSync('npm', ['install', ...flags, ...packages], { cwd: folder });
  });
}

/** Returns the path of an older Node. The default is the oldest that the libraries support, which cannot `require` ESM. */
export function oldNode(version = '20.16.0'): string {
  const name = `node-${process.platform}-${process.arch}`;
  return join(npmPackages(`${name}@${version}`), 'node_modules', name, 'bin/node');
}

/** Returns the folder of the npm that is on the PATH. */
export function npmFolder(): string {
  const command = execFileSync('sh', ['-c', 'realpath "$(command -v npm)"'], { encoding: 'utf8' });
  return join(command.trim(), '../..');
}
