/** `node tools/pack.ts FOLDER [PACKAGE…]`: what `npm publish` takes, for each package that is published. */
import { mkdirSync } from 'node:fs';
import { resolve } from 'node:path';
import { ensureTools } from './distribution/build-packages.ts';

const [folder, ...names] = process.argv.slice(2);
if (folder === undefined) throw new Error('expected the folder that the archives are put into');
mkdirSync(folder, { recursive: true });
// The packing code needs the tools, which a fresh clone lacks.
ensureTools();
const { packArchives } = await import('./distribution/archives.ts');
await packArchives(resolve(folder), names.length > 0 ? names : undefined);
