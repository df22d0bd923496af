/** A folder of NDJSON files as a remote. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Fixture } from '@godwit/testkit/fixture';
import { startOwned } from '../start-owned.ts';
import { lacks, type RemoteUnderTest } from './test-remote.ts';

export const folderUnderTest: RemoteUnderTest = {
  name: 'file',
  keepsPositions: true,
  server: { lacks: 'a folder has no server, address or password' },
  source: lacks.source,
  barredPlaces: lacks.expression,
  refused: lacks.anyFault,
  doubtful: lacks.anyFault,
  unanswered: lacks.ownAnswer,
  start: () => startOwned(async fixture => makeFolder(fixture)),
};

export function makeFolder(fixture: Fixture) {
  const path = fixture.folder;
  const files = (place: string): string[] => globSync(join(path, place, '*.ndjson')).sort();
  const lines = (place: string): string[] =>
    files(place).flatMap(file => readFileSync(file, 'utf8').split('\n').slice(0, -1));
  return {
    url: `${pathToFileURL(path)}?seconds=1`,
    path,
    files,
    lines,
    target: async (place: string) => ({
      place,
      stored: async () => lines(place).map(line => JSON.stringify(JSON.parse(line).payload)),
    }),
    close: () => fixture.close(),
  };
}
