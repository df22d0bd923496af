/**
 * Writes the packages' `dist` without the compiler, so that programs can import them straight after
 * `npm start`. It leaves a package alone once the compiler has built it.
 */
import { existsSync, globSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { dirname, join } from 'node:path';
import { packageFolders } from './distribution/workspace.ts';

const relativeImport = /((?:from |import |import\(\s*)'\.[^']*)\.ts'/g;
const exclude = ['**/*.test.ts', '**/*.d.ts', 'page/**'];

for (const folder of packageFolders().values()) {
  if (existsSync(join(folder, 'dist/.tsbuildinfo'))) continue;
  for (const name of globSync('**/*.ts', { cwd: join(folder, 'src'), exclude })) {
    const source = join(folder, 'src', name);
    const target = join(folder, 'dist', name.replace(/\.ts$/, '.js'));
    if (existsSync(target) && statSync(target).mtimeMs >= statSync(source).mtimeMs) continue;
    mkdirSync(dirname(target), { recursive: true });
    const code = stripTypeScriptTypes(readFileSync(source, 'utf8'));
    writeFileSync(target, code.replace(relativeImport, "$1.js'"));
  }
}
