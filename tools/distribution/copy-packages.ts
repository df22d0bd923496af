/**
 * Copies packages of this workspace with everything they depend on, as their manifests say. Other
 * people's packages come from the checkout's `node_modules`, so they have the lockfile's versions.
 */
import { cpSync, existsSync, globSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, sep } from 'node:path';
import { licenceFile } from './licences.ts';
import { type Manifest, packageFolders, readManifest, root } from './workspace.ts';

export interface CopyOptions {
  /** Include the libraries that our packages name as optional peers, such as database drivers. */
  readonly optionalLibraries: boolean;
  /** Also copy the `.d.ts` files of our packages, their peer dependencies and `typedLibraries`. */
  readonly declarations: boolean;
}

const declaration = /\.d\.m?ts$/;
/** A TypeScript program that imports Godwit also needs the `.d.ts` files of these libraries. */
const typedLibraries = ['commander', 'jose', 'ldapts', 'strict-event-emitter-types'];
const manualPage = /^dist.page.manual./;
/** Files that Node never loads. OpenTelemetry ships two more builds, for bundlers only. */
const unused = /\.([cm]?ts|map|md)$|@opentelemetry.[\w-]+.build.(esm|esnext)$/;
/** Folders at a library's top level that are left out. Nested packages are copied on their own. */
const skippedFolders = ['node_modules', 'test', 'benchmarks', 'examples', '.github'];

/** Copies into `folder/node_modules`. Returns the manifests of the packages at its top level. */
export function copyPackages(
  names: readonly string[],
  folder: string,
  options: CopyOptions,
): Manifest[] {
  const ours = packageFolders();
  const typed = new Set(
    [...ours]
      .flatMap(([name, source]) => [
        name,
        ...Object.keys(readManifest(source).peerDependencies ?? {}),
      ])
      .concat(typedLibraries),
  );
  const topLevel: Manifest[] = [];
  for (const source of withDependencies(names, ours, options)) {
    const manifest = readManifest(source);
    const target = join(folder, installedPath(source));
    if (target === join(folder, 'node_modules', manifest.name)) topLevel.push(manifest);
    const keepsTypes = options.declarations && typed.has(manifest.name);
    const isWanted = (path: string): boolean =>
      !unused.test(path) ||
      manualPage.test(path) ||
      licenceFile.test(basename(path)) ||
      (keepsTypes && declaration.test(path));
    if (ours.has(manifest.name)) {
      for (const file of publishedFiles(source, manifest).filter(isWanted))
        cpSync(join(source, file), join(target, file));
    } else {
      const skipped = skippedFolders.map(name => join(source, name));
      cpSync(source, target, {
        recursive: true,
        filter: path => path === source || (!skipped.includes(path) && isWanted(path)),
      });
    }
  }
  return topLevel;
}

/** The folders of the named packages and of all packages that they need. */
function withDependencies(
  names: readonly string[],
  ours: ReadonlyMap<string, string>,
  options: CopyOptions,
): Set<string> {
  const unknown = names.find(name => !ours.has(name));
  if (unknown !== undefined)
    throw new Error(`${unknown} is not a published package of this workspace`);
  const folders = new Set(names.map(name => ours.get(name)!));
  for (const folder of folders) {
    const { name, dependencies, optionalDependencies = {}, ...manifest } = readManifest(folder);
    // The client's optional peers are codecs for programs, which the command never loads.
    const takesLibraries = options.optionalLibraries && ours.has(name) && name !== '@godwit/client';
    const peers = Object.keys(manifest.peerDependencies ?? {}).filter(
      peer => takesLibraries || ours.has(peer) || !manifest.peerDependenciesMeta?.[peer]?.optional,
    );
    for (const needed of [...Object.keys({ ...dependencies, ...optionalDependencies }), ...peers]) {
      const found = findPackage(needed, folder);
      if (found !== undefined) folders.add(found);
      else if (!(needed in optionalDependencies))
        throw new Error(`${name} needs ${needed}, which is not installed; run npm ci`);
    }
  }
  return folders;
}

/** Looks for a package as Node does, from `folder` up to the checkout's root. */
function findPackage(name: string, folder: string): string | undefined {
  const path = join(folder, 'node_modules', name);
  if (existsSync(path)) return realpathSync(path);
  return folder.startsWith(root + sep) ? findPackage(name, dirname(folder)) : undefined;
}

/** A package's path in the copy: `packages/auth` becomes `node_modules/@godwit/auth`. */
function installedPath(source: string): string {
  const [top, folder, ...rest] = relative(root, source).split(sep);
  const name = top === 'packages' ? readManifest(join(root, top, folder)).name : folder;
  return join('node_modules', name, ...rest);
}

/** The files that the manifest's `files` selects, and the manifest itself. */
function publishedFiles(cwd: string, { files = [] }: Manifest): string[] {
  const expand = (pattern: string): string[] => globSync([pattern, `${pattern}/**`], { cwd });
  const excluded = new Set(
    files.filter(pattern => pattern.startsWith('!')).flatMap(pattern => expand(pattern.slice(1))),
  );
  return ['package.json', ...files.filter(pattern => !pattern.startsWith('!'))]
    .flatMap(expand)
    .filter(file => !excluded.has(file) && statSync(join(cwd, file)).isFile());
}
