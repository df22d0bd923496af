import { deepEqual } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { forwardEntries } from './command-package.ts';
import { root } from './workspace.ts';

test('an installed package marks the undocumented values, and offers no internal entry', t => {
  const fixture = new Fixture(t);
  const offered = forwardEntries(`${root}/packages/server`, fixture.folder, './server')!;
  const markedIn = (file: string) =>
    readFileSync(fixture.path(`entries/server/${file}`), 'utf8').match(
      /(?<=@deprecated.*?\*\/ )\w+/g,
    );
  deepEqual(markedIn('index.d.ts'), ['Security', 'portMax']);
  deepEqual(markedIn('issuer/index.d.cts'), ['issueCertificate']);
  deepEqual(
    Object.keys(offered).filter(entry => entry.includes('internal')),
    [],
  );
});
