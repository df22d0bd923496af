/** `node tools/assemble.ts FOLDER [PACKAGE…]`: the command `godwit` and all that it needs, in one folder. */
import { assemble } from './distribution/assemble.ts';

const [folder, ...extras] = process.argv.slice(2);
if (folder === undefined) throw new Error('expected a folder, which is made');
await assemble(folder, extras);
