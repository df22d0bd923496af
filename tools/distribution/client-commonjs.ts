/** The CommonJS copy of the bundled client, for Jest and for a Node that cannot `require` ESM. */
import { cpSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';

/**
 * Converts `dist` and `types` of the package in `folder` into `cjs`. Each file is converted on its
 * own, so the entries still share their classes.
 */
export async function addCommonJs(folder: string): Promise<void> {
  const dist = join(folder, 'dist');
  await build({
    entryPoints: readdirSync(dist).map(name => join(dist, name)),
    outdir: join(folder, 'cjs/dist'),
    format: 'cjs',
    platform: 'node',
    target: 'es2022',
    // Jest runs import() only with a flag.
    supported: { 'dynamic-import': false },
  });
  cpSync(join(folder, 'types'), join(folder, 'cjs/types'), { recursive: true });
  writeFileSync(join(folder, 'cjs/package.json'), '{ "type": "commonjs" }\n');
}
