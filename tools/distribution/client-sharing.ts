/**
 * Lets the test kit inside an archive use the application's own `@godwit/client`, so that
 * both have the same classes and types. The command's copy of the client would hide that package,
 * so it gets another name; the test kit falls back to it where the application has no client.
 */
import { globSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Manifest, readManifest, writeManifest } from './workspace.ts';

const client = '@godwit/client';
const bundledClient = '@godwit/bundled-client';

/**
 * A CommonJS module that exports `connect` of the application's client, or else of `fallback`.
 * @param commonJs replaces `fallback` on a Node that cannot `require` ESM
 */
export const clientChooser = (
  fallback: string,
  commonJs: string = fallback,
): string => `let name = '${client}';
try {
  require.resolve(name);
} catch {
  name = process.features.require_module ? '${fallback}' : '${commonJs}';
}
exports.connect = require(name).connect;
`;

/** Makes the test kit's declarations in `folder` prefer the application's client to `fallback`. */
export function useChosenTypes(folder: string, fallback: string): void {
  for (const name of globSync('*.d.ts', { cwd: folder })) {
    const text = readFileSync(join(folder, name), 'utf8');
    writeFileSync(join(folder, name), text.replaceAll(fallback, './chosen-client.js'));
  }
  // Where both clients exist, the first export of a name wins.
  const lines = [client, fallback].map(name => `// @ts-ignore\nexport * from '${name}';\n`);
  writeFileSync(join(folder, 'chosen-client.d.ts'), lines.join(''));
}

/** Changes the assembled package `godwit` in `folder`, after its CommonJS copies have been made. */
export function shareClient(folder: string): void {
  const modules = join(folder, 'node_modules');
  renameSync(join(modules, client), join(modules, bundledClient));
  const kit = join(modules, '@godwit/testing');
  const packages = globSync('@godwit/*', { cwd: modules }).map(name => join(modules, name));
  for (const each of [folder, ...packages]) {
    replaceImports(each, 'js', each === kit ? '#client' : bundledClient);
    replaceImports(each, 'd.ts', bundledClient);
    const text = JSON.stringify(readManifest(each)).replaceAll(`"${client}"`, `"${bundledClient}"`);
    writeManifest(each, JSON.parse(text));
  }
  // TypeScript 5 with `module: commonjs` does not read `imports`.
  useChosenTypes(join(kit, 'dist'), bundledClient);
  // Each of the two formats has a manifest of its own, and `imports` cannot lead out of its folder.
  for (const scope of [kit, join(kit, 'cjs')]) {
    writeFileSync(join(scope, 'client.cjs'), clientChooser(bundledClient));
    const imports = { '#client': './client.cjs' };
    amend(scope, ({ files }) => ({ imports, files: files && [...files, 'client.cjs'] }));
  }
  amend(folder, clientPeer);
}

/** The fields of a manifest that add the client as an optional peer. */
export function clientPeer({ peerDependencies, peerDependenciesMeta }: Manifest): object {
  return {
    peerDependencies: { ...peerDependencies, [client]: '*' },
    peerDependenciesMeta: { ...peerDependenciesMeta, [client]: { optional: true } },
  };
}

function replaceImports(folder: string, extension: string, name: string): void {
  const imported = /^([^*\n]*(?:from |import[ (]|require\()['"])@godwit\/client(?=['"/])/gm;
  for (const file of globSync(`{bin,dist,cjs}/**/*.${extension}`, { cwd: folder })) {
    const text = readFileSync(join(folder, file), 'utf8');
    if (text.includes(client))
      writeFileSync(join(folder, file), text.replace(imported, `$1${name}`));
  }
}

function amend(folder: string, fields: (manifest: Manifest) => object): void {
  const manifest = readManifest(folder);
  writeManifest(folder, { ...manifest, ...fields(manifest) });
}
