/** The images warn of a low memory limit before they start Node, with the figure of `godwit serve`. */
import { equal } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { readConfig } from '@godwit/server';
import { Fixture } from '@godwit/testkit/fixture';
import { memoryWarning } from '../src/start/least-memory.ts';

const root = join(import.meta.dirname, '../../..');
const mib = 1024 ** 2;
const skip = process.platform === 'win32' && 'needs a shell';

for (const script of ['entrypoint.sh', 'mosquitto/mosquitto.sh']) {
  for (const [file, limit] of [
    ['memory.max', 16 * mib],
    ['memory/memory.limit_in_bytes', 79 * mib],
    ['memory.max', 80 * mib],
    ['memory.max', 'max'],
    ['memory/memory.limit_in_bytes', '9223372036854771712'],
  ] as const) {
    test(`${script} agrees with the broker about ${limit} in ${file}`, { skip }, async t => {
      const site = new Fixture(t);
      site.write(`cgroup/${file}`, `${limit}\n`);
      const text = readFileSync(join(root, 'distribution', script), 'utf8')
        .replaceAll('/sys/fs/', '@/')
        .replaceAll('exec godwit', 'exec true');
      const run = site.spawn('sh', [site.write('script.sh', text), '--test-config']);
      const { stderr } = await run.outcome;
      const own = memoryWarning(await readConfig({}), Number(limit) || Infinity);
      equal(stderr.match(/\d+ MiB/g)?.join(), own?.match(/\d+ MiB/g)?.join());
    });
  }
}
