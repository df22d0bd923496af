/** The package `godwit` as it is published: broker and command line with their dependencies inside. */
import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, posix, relative, sep } from 'node:path';
import { addCommonJsForJest } from './client-commonjs.ts';
import { shareClient } from './client-sharing.ts';
import { bundleCommand } from './command-bundle.ts';
import { copyPackages } from './copy-packages.ts';
import { type Manifest, readManifest, root, writeManifest } from './workspace.ts';

/** Writes the package into `folder`. Programs import `@godwit/broker` from it as `godwit/broker`. */
export async function assembleCommand(folder: string): Promise<void> {
  // Programs get the libraries that a git install offers. The client has an archive of its own.
  const libraries = Object.keys(readManifest(root).dependencies ?? {}).filter(
    name => name !== '@godwit/client',
  );
  const options = { optionalLibraries: false, declarations: true };
  const [{ devDependencies, ...manifest }, ...bundled] = copyPackages(
    ['godwit', ...libraries],
    folder,
    options,
  );
  const command = join(folder, 'node_modules/godwit');
  cpSync(command, folder, { recursive: true });
  rmSync(command, { recursive: true });
  addCommonJsForJest(join(folder, 'node_modules'), ['@godwit/broker', '@godwit/testing']);
  const entries = libraries.map(name =>
    forwardEntries(join(folder, 'node_modules', name), folder, name.replace('@godwit', '.')),
  );
  writeManifest(folder, {
    ...manifest,
    files: ['bin', 'dist', 'entries'],
    exports: Object.assign({}, manifest.exports, ...entries),
    dependencies: Object.fromEntries(bundled.map(({ name, version }) => [name, version])),
    bundleDependencies: bundled.map(({ name }) => name),
  });
  shareClient(folder);
  await bundleCommand(folder);
  cpSync(join(root, 'packages/cli/README.md'), join(folder, 'README.md'));
  cpSync(join(root, 'LICENSE'), join(folder, 'LICENSE'));
}

/**
 * Writes modules into the package `folder` that re-export each entry of the package `source`.
 * @returns the `exports` that offer those modules below `prefix`
 */
export function forwardEntries(
  source: string,
  folder: string,
  prefix: string,
): Manifest['exports'] {
  const entries = Object.entries(readManifest(source).exports ?? {}).map(([entry, target]) => {
    const base = `./${posix.join('entries', prefix, entry, 'index')}`;
    const files = { types: `${base}.d.ts`, default: `${base}.js` };
    const home = dirname(join(folder, base));
    const specifier = (file: string): string =>
      relative(home, join(source, file)).replaceAll(sep, '/');
    mkdirSync(home, { recursive: true });
    for (const file of Object.values(files))
      writeFileSync(join(folder, file), `export * from '${specifier(target.default)}';\n`);
    if (target.require === undefined) return [prefix + entry.slice(1), files];
    const require = `${base}.cjs`;
    writeFileSync(
      join(folder, require),
      `module.exports = require('${specifier(target.require)}');\n`,
    );
    const formats = {
      types: files.types,
      'module-sync': files.default,
      require,
      default: files.default,
    };
    return [prefix + entry.slice(1), formats];
  });
  return Object.fromEntries(entries);
}
