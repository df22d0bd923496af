/** One `connection` section, run by Mosquitto and then, migrated, by this broker: both do the same. */

import { deepEqual, doesNotMatch, equal } from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { readFile, stat, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadConfig } from '@godwit/server';
import type { Fixture } from '@godwit/testkit/fixture';
import { startMosquitto } from '@godwit/testkit/mosquitto';
import { Program } from '@godwit/testkit/program';
import { godwit, lacks, portOf, ServerSite } from './harness.ts';

const state = `$SYS/broker/connection/${hostname()}.cloud/state`;

interface Side {
  /** The messages that the broker has passed on, without state topics. */
  messages(): string[];
  sees(line: string): Promise<void>;
  publish(topic: string, payload: string): Promise<unknown>;
}

function watch(fixture: Fixture, port: number | string): Side {
  const address = ['-h', '127.0.0.1', '-p', `${port}`];
  const subscriber = fixture.spawn('mosquitto_sub', [...address, '-v', '-t', '#', '-t', state]);
  const changes = new EventEmitter();
  let output = '';
  subscriber.process.stdout!.on('data', chunk => {
    output += chunk;
    changes.emit('change');
  });
  return {
    messages: () => output.split('\n').filter(line => /^\w/.test(line)),
    async sees(line) {
      while (!output.endsWith(`${line}\n`)) await once(changes, 'change');
    },
    publish: (topic, payload) =>
      new Program('mosquitto_pub', [...address, '-q', '1', '-t', topic, '-m', payload]).outcome,
  };
}

async function migrated(fixture: ServerSite, settings: string[]): Promise<string> {
  const { folder } = fixture;
  const [conf, file, data] = ['mosquitto.conf', 'godwit.toml', 'data'].map(name =>
    join(folder, name),
  );
  await writeFile(conf, settings.join('\n'));
  const { stdout } = await godwit(
    'migrate',
    'mosquitto',
    '--conf',
    conf,
    '--config',
    file,
    '--data-dir',
    data,
  ).outcome;
  doesNotMatch(stdout + (await readFile(file, 'utf8')), /s3cret|Without equivalent/);
  equal((await stat(join(folder, 'cloud.password'))).mode & 0o777, 0o600);
  const { storage, remotes, flows } = await loadConfig({ file });
  return portOf(await fixture.serveConfig({ storage, remotes, flows }));
}

async function original(fixture: Fixture, settings: string[]): Promise<number> {
  const mosquitto = await startMosquitto({ settings });
  fixture.defer(() => mosquitto.stop('SIGKILL'));
  return mosquitto.port;
}

for (const start of [original, migrated]) {
  test(`the ${start.name} bridge remaps, echoes nothing and reports its state`, {
    skip: lacks('mosquitto'),
    timeout: 900_000,
  }, async t => {
    const fixture = new ServerSite(t);
    const cloud = fixture.own(await startMosquitto());
    const port = await start(fixture, [
      ...[
        'connection cloud',
        `address 127.0.0.1:${cloud.port}`,
        'remote_username me',
        'remote_password s3cret',
      ],
      ...['topic # both 1 home/ site7/', 'topic "" in 1 clock time'],
    ]);
    const here = watch(fixture, port);
    await here.sees(`${state} 1`);
    const there = watch(fixture, cloud.port);
    await there.sees(`${state} 1`);
    for (const round of ['1', '2']) {
      await here.publish('home/up', round);
      await there.sees(`site7/up ${round}`);
      await there.publish('site7/down', round);
      await here.sees(`home/down ${round}`);
    }
    await there.publish('time', '3');
    await Promise.all([here.sees('clock 3'), there.sees('time 3')]);
    const rounds = ['up 1', 'down 1', 'up 2', 'down 2'];
    deepEqual(here.messages(), [...rounds.map(line => `home/${line}`), 'clock 3']);
    deepEqual(there.messages(), [...rounds.map(line => `site7/${line}`), 'time 3']);
    await cloud.stop('SIGKILL');
    await here.sees(`${state} 0`);
  });
}
