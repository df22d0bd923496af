/** The programs in `examples/` run, and print what they are to print; its page has its own test. */
import { equal } from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { suiteMs } from '../support/inbox.ts';
import { socketBroker } from '../support/server.ts';

const run = promisify(execFile);
const root = fileURLToPath(new URL('../..', import.meta.url));
const folder = join(root, 'examples');

const expected: Readonly<Record<string, readonly string[]>> = {
  'sensor.ts': [
    'sensors/kitchen/status here',
    'sensors/kitchen/temperature 20.5',
    'sensors/kitchen/temperature 21',
    'sensors/kitchen/temperature 21.5',
    'sensors/kitchen/status gone',
  ],
  'fastify-login.ts': [
    'connect without a cookie: refused',
    'connect from another site: refused',
    'guest reads rooms/#: refused',
    'guest writes to rooms/staff: refused',
    'guest writes to rooms/lobby: allowed',
    'editor received: rooms/lobby hello',
    'saved: rooms/lobby hello',
    'status: running',
    'guest after logout: disconnected with 0x87',
  ],
  'work-queue.ts': ['20 jobs done by 2 workers'],
  'request-response.ts': ['tea: 3.50', 'coffee: we have no coffee'],
  'typed-topics.ts': ['north 7: 21.5 in 2026', '1 invalid'],
};

suite('examples', { timeout: suiteMs }, () => {
  for (const name of readdirSync(folder).filter(name => name.endsWith('.ts'))) {
    test(name, async () => {
      await using server = await socketBroker();
      const url = `mqtt://127.0.0.1:${server.port}`;
      const args = ['--conditions=godwit-source', join(folder, name), url];
      const { stdout } = await run(process.execPath, args, { cwd: root, timeout: 300_000 });
      equal(stdout, `${expected[name]?.join('\n')}\n`);
    });
  }
});
