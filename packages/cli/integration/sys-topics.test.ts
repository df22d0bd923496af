/** Reads the broker's `$SYS` topics with Mosquitto's client, under Mosquitto's topic names. */

import { deepEqual, match } from 'node:assert/strict';
import { test } from 'node:test';
import { mosquittoMissing, startMosquitto } from '@godwit/testkit/mosquitto';
import { Program } from '@godwit/testkit/program';
import { lacks, portOf, ServerSite } from './harness.ts';

const read = async (port: string, count: number): Promise<string> => {
  const args = ['-h', '127.0.0.1', '-p', port, '-t', '$SYS/broker/#', '-v'];
  return (await new Program('mosquitto_sub', [...args, '-C', `${count}`, '-W', '120']).outcome)
    .stdout;
};

const namesOf = (text: string): string[] =>
  Array.from(text.matchAll(/^\$SYS\/broker\/((?:retained messages|[^ ])+)/gm), ([, name]) => name);

const skip = lacks('mosquitto_sub') || mosquittoMissing;

test('mosquitto_sub reads $SYS, and finds what it knows', { skip }, async t => {
  const fixture = new ServerSite(t);
  const server = await fixture.serveConfig({ sys: { intervalSeconds: 1 } });
  const port = portOf(server);
  const mosquitto = fixture.own(await startMosquitto({ settings: ['sys_interval 1'] }));
  const [ours, theirs] = await Promise.all([read(port, 54), read(`${mosquitto.port}`, 52)]);
  match(ours, /^\$SYS\/broker\/version godwit version \d/m);
  match(ours, /^\$SYS\/broker\/clients\/total \d+$/m);
  const known = Array.from(server.broker.inspector.retained('$SYS/#'), ({ topic }) =>
    topic.slice('$SYS/broker/'.length),
  );
  const missing = namesOf(theirs).filter(name => !known.includes(name));
  deepEqual(missing, []);
});
