/** Puts the manual beside the page. Its files keep their paths, so their links work on disk too. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Plugin } from 'vite';

const patterns = [
  'docs/*.md',
  // The decision records are for contributors, who have the repository.
  'docs/!(adr)/*.md',
  'CHANGELOG.md',
  'bench/*.md',
  'packages/{client,conformance,storage,transport}/README.md',
  'distribution/monitoring/*',
  'distribution/godwit.{service,socket}',
];

/** @param root the root of the repository */
export function manualFiles(root: string): Plugin {
  return {
    name: 'manual-files',
    generateBundle() {
      const paths = globSync(patterns, { cwd: root }).map(path => path.replaceAll('\\', '/'));
      if (!paths.includes('docs/README.md')) throw new Error(`${root} has no folder docs`);
      const emit = (path: string, source: string): unknown =>
        this.emitFile({ type: 'asset', fileName: `manual/${path}`, source });
      for (const path of paths) emit(path, readFileSync(join(root, path), 'utf8'));
      emit('pages.json', JSON.stringify(paths.sort()));
    },
  };
}
