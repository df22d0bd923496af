/**
 * Joins the modules of the command into a few files, because loading 700 modules one by one takes most
 * of its start and a fifth of its memory. Programs and worker threads still load the packages.
 */
import { readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { build, type Plugin } from 'esbuild';

/** The packages that go into those files. Others stay outside, and are loaded when they are used. */
const joined = /^(@godwit\/(?!telemetry)|(zod|commander|smol-toml|hono|@hono\/node-server)(\/|$))/;

/** Writes `dist/command` into the assembled package `godwit` in `folder`, and has its `bin` use it. */
export async function bundleCommand(folder: string): Promise<void> {
  const outdir = join(realpathSync(folder), 'dist/command');
  await build({
    entryPoints: [join(outdir, '../main.js')],
    absWorkingDir: folder,
    outdir,
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    minifyWhitespace: true,
    lineLimit: 200,
    plugins: [keepPlaces(outdir)],
    logLevel: 'warning',
  });
  const bin = join(folder, 'bin/godwit.js');
  writeFileSync(bin, readFileSync(bin, 'utf8').replace('dist/main.js', 'dist/command/main.js'));
}

/** Leaves other packages outside, and lets each module find the files beside its original. */
function keepPlaces(outdir: string): Plugin {
  return {
    name: 'keep-places',
    setup(bundler) {
      // An import of one of Node's modules would also load all of its rarely used parts.
      bundler.onResolve({ filter: /^node:/ }, ({ path, kind }) =>
        kind === 'dynamic-import' ? { external: true } : { path, namespace: 'node' },
      );
      bundler.onLoad({ filter: /./, namespace: 'node' }, ({ path }) => ({
        contents: `module.exports = process.getBuiltinModule('${path}');`,
      }));
      bundler.onResolve({ filter: /^[@\w]/ }, ({ path, kind }) =>
        kind === 'entry-point' || joined.test(path) ? undefined : { external: true },
      );
      bundler.onLoad({ filter: /\.js$/, namespace: 'file' }, ({ path }) => {
        const original = JSON.stringify(relative(outdir, path).replaceAll(sep, '/'));
        const url = `new URL(${original}, import.meta.url)`;
        const contents = readFileSync(path, 'utf8')
          .replaceAll('import.meta.url', `${url}.href`)
          // Only this form of the import lets unused parts be left out.
          .replace("import { z } from 'zod'", "import * as z from 'zod'");
        return { contents, resolveDir: dirname(path) };
      });
    },
  };
}
