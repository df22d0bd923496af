/** Locates the built dashboard. Its sources are in `page` and run only in a browser. */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** Returns the folder of static files; undefined if the dashboard is not built. */
export function dashboardFolder(): string | undefined {
  // This path resolves to the same folder from `src` and from `dist`.
  const folder = fileURLToPath(new URL('../dist/page', import.meta.url));
  return existsSync(`${folder}/index.html`) ? folder : undefined;
}
