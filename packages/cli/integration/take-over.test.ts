/** `godwit setup --no-service --mosquitto` beside a real Mosquitto. */

import { equal, match } from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { startMosquitto } from '@godwit/testkit/mosquitto';
import type { Outcome } from '@godwit/testkit/program';
import { godwit, lacks } from './harness.ts';

test('setup refuses the data of a running Mosquitto, and damaged data, and names the next step', {
  skip: process.platform === 'linux' ? lacks('mosquitto') : 'there is no /proc',
  timeout: 120_000,
}, async t => {
  const fixture = new Fixture(t);
  const { folder } = fixture;
  const settings = [
    `user ${userInfo().username}`,
    'persistence true',
    `persistence_location ${folder}/`,
  ];
  const mosquitto = fixture.own(await startMosquitto({ folder, settings }));
  const [conf, db] = [join(folder, 'mosquitto.conf'), join(folder, 'mosquitto.db')];
  const setup = (dir: string): Promise<Outcome> =>
    godwit('setup', '--no-service', '--no-user', '--mosquitto', conf, '--dir', join(folder, dir))
      .outcome;

  // This Mosquitto has no pid_file.
  const running = await setup('first');
  equal(running.code, 1);
  match(running.stderr, /Mosquitto is running; stop it/);
  equal(existsSync(join(folder, 'first', 'godwit.toml')), false);
  await mosquitto.stop();
  equal((await setup('first')).code, 0);

  // A power cut can leave a file of zeros.
  await writeFile(db, Buffer.alloc(500));
  const damaged = await setup('second');
  equal(damaged.code, 1);
  match(damaged.stderr, /mosquitto\.db, byte 0: .*move it away/);
  await rm(db);
  equal((await setup('second')).code, 0);
});
