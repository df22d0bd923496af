/** Sparkplug and Protobuf as a user meets them: `flow test`, `sub --decode`, stored flows and reloads. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually } from '@godwit/testkit';
import { Program } from '@godwit/testkit/program';
import { protobufBytes, sparkplugBytes } from '@godwit/testkit/sparkplug';
import { godwit, launcher, Site } from '../support/site.ts';

const config = `
[storage]
dataDir = "@/data"
[sparkplug]
aware = true
[[flows]]
name = "tags"
from = "spBv1.0/#"
decode = "sparkplug"
to = "plant/{payload.metric}"
payload = "payload.value"
[[flows]]
name = "readings"
from = "reading/#"
decode = "protobuf"
proto = "@/reading.proto"
type = "plant.Reading"
to = "json"
`;
const protoWith = (field: string): string =>
  `syntax = "proto3"; package plant; message Reading { sint32 ${field} = 1; }`;
const birth = Buffer.from(
  sparkplugBytes([{ name: 'Temp', alias: 7, type: 1, value: 1 }], { timeMs: 1, seq: 0 }),
);
const data = Buffer.from(sparkplugBytes([{ alias: 7, value: 0xfe }], { timeMs: 2, seq: 1 }));
const reading = Buffer.from(protobufBytes([[1, 5]]));

async function start(site: Site) {
  const proto = site.write('reading.proto', protoWith('temp_c'));
  const server = await site.start(config);
  const lines: string[] = [];
  const client = await site.connect('test', {}, lines);
  await client.subscribeAsync(['plant/#', 'json'], { qos: 1 });
  return { proto, server, lines, client };
}

test('`flow test` and `sub --decode` show both formats', async () => {
  await using site = new Site();
  const { proto, server, client } = await start(site);
  const birthFile = join(site.folder, 'birth');
  writeFileSync(birthFile, birth);
  await client.publishAsync('spBv1.0/g/NBIRTH/n', birth, { qos: 1 });
  await client.publishAsync('spBv1.0/g/NDATA/n', data, { qos: 1, retain: true });
  await client.publishAsync('reading/a', reading, { qos: 1, retain: true });
  const tried = (payload: Buffer, ...args: string[]): Promise<string> => {
    const file = join(site.folder, 'godwit.toml');
    const program = new Program(process.execPath, [launcher, 'flow', 'test', '-c', file, ...args]);
    program.process.stdin.end(payload);
    return program.finish();
  };
  const sub = ['sub', '-L', server.urls[0], '-C', '1', '--decode'];
  assert.deepEqual(
    await Promise.all([
      tried(data, 'tags', '-t', 'spBv1.0/g/NDATA/n', '--birth', birthFile, '-'),
      tried(reading, 'readings', '-t', 'reading/a', '-'),
      godwit([...sub, 'sparkplug', '-t', 'spBv1.0/+/NDATA/#']),
      godwit([...sub, 'protobuf', '--proto', proto, '--type', 'plant.Reading', '-vt', 'reading/#']),
    ]),
    [
      'to       plant/Temp\npayload  -2\n',
      'to       json\npayload  {"temp_c":-3}\n',
      '{"time":"1970-01-01T00:00:00.002Z","seq":1,"metrics":[{"name":"Temp","type":"Int8","value":-2}]}\n',
      'reading/a {"temp_c":-3}\n',
    ],
  );
});

test('running flows decode, count, answer trials, and follow a changed .proto file', async () => {
  await using site = new Site();
  const { lines, client } = await start(site);
  await client.publishAsync('spBv1.0/g/NBIRTH/n', birth, { qos: 1 });
  await client.publishAsync('spBv1.0/g/NDATA/n', data, { qos: 1 });
  const counted = /^godwit_flow_sparkplug_metrics_total\{flow="tags"\} 2$/m;
  await eventually(async () => assert.match(await site.api('/metrics'), counted));
  const trial = await site.api('/api/v1/flows/tags/test', 'POST', {
    rule: { to: 'x/{payload.type}' },
  });
  assert.equal(JSON.parse(trial).to, 'x/Int8');
  await client.publishAsync('reading/a', reading, { qos: 1 });
  await eventually(async () => assert.equal((await site.items('/flows'))[1].counts.done, 1));
  site.write('reading.proto', protoWith('celsius'));
  await site.api('/api/v1/config/reload', 'POST');
  await client.publishAsync('reading/a', reading, { qos: 1 });
  const expected = ['plant/Temp 1', 'plant/Temp -2', 'json {"temp_c":-3}', 'json {"celsius":-3}'];
  await eventually(() => assert.deepEqual(lines, expected));
  site.write('reading.proto', 'message {');
  assert.match(await site.api('/api/v1/config/reload', 'POST'), /flows.1.proto: .*reading.proto/);
});

test('a stored flow may use only a .proto file of the configuration', async () => {
  await using site = new Site();
  const { proto, lines, client } = await start(site);
  const flow = { from: 'own', to: 'json', decode: 'protobuf', type: 'plant.Reading' };
  const refusal = /a stored flow may only name a file that a flow of the configuration names/;
  for (const other of [site.write('other.proto', protoWith('a')), join(site.folder, 'none')]) {
    const body = { ...flow, proto: other };
    await assert.rejects(site.api('/api/v1/flows/own', 'PUT', body), refusal);
    await assert.rejects(site.api('/api/v1/flows/try', 'POST', { flow: body }), refusal);
  }
  await site.api('/api/v1/flows/own', 'PUT', { ...flow, proto });
  await client.publishAsync('own', reading, { qos: 1 });
  await eventually(() => assert.deepEqual(lines, ['json {"temp_c":-3}']));
  const trial = await site.api('/api/v1/flows/try', 'POST', {
    name: 'own',
    flow: { ...flow, proto },
  });
  assert.equal(JSON.parse(trial).payload, '{"temp_c":-3}');
  await site.start(config.slice(0, config.lastIndexOf('[[flows]]')));
  const stored = (await site.items('/flows')).find(({ name }) => name === 'own');
  assert.equal(stored.state, 'failed');
  assert.match(stored.error, refusal);
});
