/** PostgreSQL as a target. A place is `[SCHEMA.]TABLE[/COLUMN]`. */
import { needing } from './connecting.ts';
import { parseTablePlace } from './postgres-table.ts';
import type { RemoteKind } from './remote.ts';
import { checkUrl, oneOf } from './url-options.ts';

export const postgresKind: RemoteKind = {
  schemes: ['postgres', 'postgresql'],
  urlFault: url => checkUrl(url, { sslmode: oneOf('disable', 'require', 'verify-full') }),
  fault(place, as) {
    if (as === 'source') return 'PostgreSQL can only be a target';
    if (place.includes('{}')) return 'the name of a table cannot contain an expression';
    return parseTablePlace(place) ? null : 'expected TABLE, SCHEMA.TABLE or TABLE/COLUMN';
  },
  replaces: place => place.includes('/'),
  openTarget: async (...args) =>
    (await needing('pg', import('./postgres-target.ts'))).PostgresTarget.open(...args),
};
