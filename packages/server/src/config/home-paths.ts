/** Expands `~` in every key that names a file or a folder. */

import { pathLengthMax } from '@godwit/runtime/config-keys';
import { expandHome } from '@godwit/runtime/home-path';
import { nodeAt, type Path } from './schema-node.ts';

/** Other keys may have the length limit of a path too. */
const pathKey = /^(dataDir|file|path|cert|key|ca|caFolder|crl|ocspResponse|\w+File)$/;

/** Changes the tables and lists below `parent` in place. */
export function expandHomePaths(parent: object, path: Path = []): void {
  for (const [key, value] of Object.entries(parent)) {
    const here = [...path, key];
    if (typeof value === 'object' && value !== null) expandHomePaths(value, here);
    else if (typeof value === 'string' && value.startsWith('~') && isPath(here))
      Object.assign(parent, { [key]: expandHome(value) });
  }
}

/** Whether the key names a file or a folder. */
export function isPath(path: Path): boolean {
  const name = path.findLast(step => !/^\d+$/.test(step)) ?? '';
  return pathKey.test(name) && nodeAt(path)?.maxLength === pathLengthMax;
}
