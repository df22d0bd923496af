/** Where the built dashboard is. What it is made of is in `page`, and runs in a browser only. */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** The folder of its files, to be served as they are; undefined where it has not been built. */
export function dashboardFolder(): string | undefined {
  // This path resolves to the same folder from `src` and from `dist`.
  const folder = fileURLToPath(new URL('../dist/page', import.meta.url));
  return existsSync(`${folder}/index.html`) ? folder : undefined;
}
