/** Finds the declaration files of built workspace packages. */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

interface Manifest {
  readonly name: string;
  readonly exports: Readonly<Record<string, { readonly types: string }>>;
}

/** Reads the manifest of the package in `folder`. */
export function manifestOf(folder: string): Manifest {
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
}

/** The folder of the package that a file belongs to. */
export function packageOf(path: string): string {
  const folder = dirname(path);
  return existsSync(join(folder, 'package.json')) ? folder : packageOf(folder);
}

/** Resolves an import in `path` to its declaration file; undefined for third-party packages. */
export function declarationFile(specifier: string, path: string): string | undefined {
  if (specifier.startsWith('.')) {
    return join(dirname(path), specifier.replace(/\.(ts|js)$/, '.d.ts'));
  }
  const [, name, entry] = /^@godwit\/([^/]+)(.*)$/.exec(specifier) ?? [];
  if (name === undefined) return undefined;
  const home = join(packageOf(path), '..', name);
  return join(home, manifestOf(home).exports[`.${entry}`].types);
}
