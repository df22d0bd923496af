/**
 * Programs written for MQTT.js do the same when they get our client in its place: some of our own,
 * and packages that others wrote for it.
 */
import { deepEqual } from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { mosquittoMissing, startMosquitto } from '@godwit/testkit/mosquitto';
import { suiteMs } from '../support/inbox.ts';
import { skipWhereMissing } from '../support/installed.ts';
import { type Server, socketBroker } from '../support/server.ts';

const run = promisify(execFile);
const root = fileURLToPath(new URL('../..', import.meta.url));
const folder = join(root, 'test', 'integration', 'programs');
const inPlace = ['--import', join(root, 'test', 'support', 'in-place-of-mqttjs.ts')];

const brokers = [
  { name: 'godwit', start: () => socketBroker(), missing: false },
  { name: 'mosquitto', start: startMosquitto, missing: mosquittoMissing },
] as const;

/** What a program prints, line by line; lines of things that go on at once come in any order. */
async function printed(
  program: string,
  server: Server,
  nodeArgs: readonly string[] = [],
): Promise<string[]> {
  const args = ['--conditions=godwit-source', ...nodeArgs, join(folder, program)];
  const env = { ...process.env, MQTT_URL: `mqtt://127.0.0.1:${server.port}` };
  const { stdout, stderr } = await run(process.execPath, args, {
    cwd: root,
    env,
    timeout: 300_000,
  });
  deepEqual(stderr, '');
  return stdout.trimEnd().split('\n').sort();
}

for (const { name, start, missing } of brokers) {
  suite(`programs of MQTT.js, on ${name}`, {
    skip: skipWhereMissing(missing),
    timeout: 2 * suiteMs,
  }, () => {
    for (const program of readdirSync(folder)) {
      test(program, async () => {
        await using theirServer = await start();
        await using ourServer = await start();
        const [expected, ours] = await Promise.all([
          printed(program, theirServer),
          printed(program, ourServer, inPlace),
        ]);
        deepEqual(ours, expected);
      });
    }
  });
}
