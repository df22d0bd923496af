/** Packs Godwit's archives for a test. */
import { join } from 'node:path';
import { run } from '@godwit/testkit/program';

/**
 * Puts one archive for each name into `folder`, by default for all packages. The packing has a
 * process of its own, because esbuild's service lives as long as its caller.
 */
export async function packArchives(folder: string, names: readonly string[] = []): Promise<void> {
  await run(process.execPath, [join(import.meta.dirname, '../../tools/pack.ts'), folder, ...names]);
}
