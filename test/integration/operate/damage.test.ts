/** What the operator and the clients of a broker see of damaged files. */
import assert from 'node:assert/strict';
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { repairStore, verifyStore } from '@godwit/server/data';
import { eventually, until } from '@godwit/testkit';
import { isLongRun } from '@godwit/testkit/internal';
import { nativeMissing } from '@godwit/transport-linux';
import { godwit, type Json, Site } from '../../support/site.ts';

const storage = '[storage]\ndataDir = "@/data"\n';

function alter(file: string, change: (bytes: Buffer) => unknown): void {
  const bytes = readFileSync(file);
  change(bytes);
  writeFileSync(file, bytes);
}

/** Leaves a session that waits for the topic `t`. Otherwise the accept log deletes what a backlog has taken. */
async function keepAccepted(site: Site): Promise<void> {
  const away = await site.connect('away', { protocolVersion: 4, clean: false });
  await away.subscribeAsync('t', { qos: 1 });
  await away.endAsync();
}

async function offsetsIn(site: Site, query: string): Promise<number[]> {
  const offsets: number[] = [];
  for (let cursor: string | null = ''; cursor !== null;) {
    const page: Json = JSON.parse(
      await site.api(`/api/v1/streams/s/messages?from=earliest&limit=1000&${query}${cursor}`),
    );
    offsets.push(...page.items.map((one: Json) => one.offset));
    cursor = page.next && `&cursor=${page.next}`;
  }
  return offsets;
}

for (const homes of isLongRun ? [1, 2] : [1]) {
  const skip = homes > 1 && (nativeMissing() ?? false);
  const threads = `[threads]\nhomes = ${homes}\n`;

  test(`with ${homes} homes, damaged history is counted, and its readers pass the gap`, {
    skip,
  }, async t => {
    const site = new Site(t);
    const toml = `${storage}${threads}[[streams]]\nname = "s"\nfilter = "t"`;
    const total = 900;
    await site.start(toml);
    await site.api('/api/v1/bans', 'POST', { kind: 'clientId', value: 'eve' });
    await keepAccepted(site);
    const sender = await site.connect('sender');
    for (let n = 1; n <= total; n += 1)
      await sender.publishAsync('t', `${n}`.padEnd(50_000), { qos: 1 });
    await until(() => readdirSync(site.dataDir).includes('stream-s-00000002.log'));
    await site.stop();
    alter(join(site.dataDir, 'stream-s-00000001.log'), bytes => bytes.fill(0, 3e6, 3e6 + 512));
    rmSync(join(site.dataDir, 'audit-00000001.log'));

    await site.start(toml);
    assert.deepEqual(await site.items('/audit'), []);
    const reader = await site.connect('reader');
    const seen: number[] = [];
    let skipped = 0;
    reader.on('message', (_, payload, { properties }) => {
      seen.push(Number(`${payload}`));
      skipped += Number(properties?.userProperties?.skipped ?? 0);
    });
    await reader.subscribeAsync('$stream/s', {
      qos: 1,
      properties: { userProperties: { 'stream-offset': 'earliest' } },
    });
    await until(() => seen.at(-1) === total);
    assert.deepEqual([skipped, seen.length], [20, total - 20]);
    assert.equal((await site.items('/streams'))[0].messages, seen.length);
    assert.deepEqual(await offsetsIn(site, 'order=newest'), seen.toReversed());
    assert.deepEqual(await offsetsIn(site, 'order=oldest&filter=t'), seen);

    await site.start(toml);
    await eventually(async () => {
      const alarms = (await site.items('/alarms')).filter(
        ({ code }) => code === 'damage-set-aside',
      );
      assert.deepEqual(
        alarms.map(({ facts }) => facts.count),
        [1, skipped],
      );
      assert.match(alarms[1].message, /was damaged or missing, and up to 20 messages are lost$/);
      assert.match(alarms[1].nextStep, /stop the broker.*godwit store repair \S+ \S+\.repaired$/);
    });
    await site.stop();
    await verifyStore(site.dataDir);
    const { lost, recovered } = await repairStore(site.dataDir, site.path('repaired'));
    assert.match(`${lost}`, /^audit-00000001\.log: up to 1 message [^,]+$/);
    assert.deepEqual(recovered, ['stream-s-00000001.log: 20 messages taken from the accept log']);
  });

  test(`with ${homes} homes, damage in any other file stops the start and names the repair`, {
    skip,
  }, async t => {
    const site = new Site(t);
    await site.start(storage + threads);
    await site.stop();
    cpSync(site.dataDir, site.path('whole'), { recursive: true });
    const names = readdirSync(site.dataDir, { recursive: true, encoding: 'utf8' });
    for (const name of names.filter(one => /(accept|state)-|(godwit|homes)\.json/.test(one))) {
      alter(join(site.dataDir, name), bytes =>
        name === 'homes.json' ? bytes.write(',1,', bytes.indexOf(',0,')) : bytes.fill(0),
      );
      await assert.rejects(verifyStore(site.dataDir), Error, name);
      await assert.rejects(
        site.start(storage + threads),
        /run: godwit store repair \S+ \S+\.repaired/,
        name,
      );
      rmSync(site.dataDir, { recursive: true });
      cpSync(site.path('whole'), site.dataDir, { recursive: true });
    }
  });
}

test("repair mends one bit of a session's record, and counts what worse damage costs", async t => {
  const site = new Site(t);
  await site.start(storage);
  const away = await site.connect('away', { protocolVersion: 4, clean: false });
  // A prompt SUBSCRIBE would share the session's record, and with it the damage.
  await until(() => readFileSync(join(site.dataDir, 'state-00000001.log')).includes('away'));
  await away.subscribeAsync('t', { qos: 1 });
  await away.endAsync();
  const sender = await site.connect('sender');
  for (let n = 0; n < 30; n += 1) await sender.publishAsync('t', 'x', { qos: 1 });
  await site.stop();
  const replace = (from: string, to: string): void =>
    alter(join(site.dataDir, 'state-00000001.log'), bytes =>
      bytes.write(bytes.toString('latin1').replaceAll(from, to), 'latin1'),
    );
  replace('away', 'Away');
  const { corrected, ...mended } = await repairStore(site.dataDir, site.path('mended'));
  assert.match(`${corrected}`, /^state-00000001\.log, byte \d+/);
  assert.deepEqual(mended, {
    saved: { session: 1, subscription: 1, message: 30 },
    lost: [],
  });
  replace('Away', 'AWAY');
  const { lost } = await repairStore(site.dataDir, site.path('rest'));
  assert.match(lost.join('\n'), /: 1 session\n30 queued messages/);
});

test("repair restores a lost ban from the second home's copy", {
  skip: nativeMissing() ?? false,
}, async t => {
  const site = new Site(t);
  await site.start(`${storage}[threads]\nhomes = 2`);
  await site.api('/api/v1/bans', 'POST', { kind: 'clientId', value: 'eve' });
  await site.stop();
  rmSync(join(site.dataDir, 'state-00000001.log'));
  await repairStore(site.dataDir, site.path('repaired'));
  await site.start('[storage]\ndataDir = "@/repaired"\n[threads]\nhomes = 2');
  assert.deepEqual(
    (await site.items('/bans')).map(({ value }) => value),
    ['eve'],
  );
});

test('repair takes lost retained messages from the accept log, but no removed ones', async t => {
  const site = new Site(t);
  await site.start(storage);
  const sender = await site.connect('sender');
  for (let n = 0; n <= 20; n += 1)
    await sender.publishAsync(`t/${n % 20}`, n < 20 ? 'on' : '', { qos: 1, retain: true });
  await site.stop();
  alter(join(site.dataDir, 'state-00000001.log'), bytes => bytes.subarray(0, 512).fill(0));
  const { saved, lost } = await repairStore(site.dataDir, site.path('repaired'));
  assert.deepEqual([saved, lost.length], [{ retained: 19 }, 1]);
});

test('repair keeps the messages of streams and queues whose state file is gone', async t => {
  const site = new Site(t);
  const feeds = '[[streams]]\nname = "s"\nfilter = "t"\n[[queues]]\nname = "q"\nfilter = "t"';
  await site.start(storage + feeds);
  const sender = await site.connect('sender');
  for (let n = 0; n < 3; n += 1) await sender.publishAsync('t', 'x', { qos: 1 });
  await site.stop();
  rmSync(join(site.dataDir, 'state-00000001.log'));
  const { lost } = await repairStore(site.dataDir, site.path('repaired'));
  assert.doesNotMatch(lost.join(), /\d (queued messages|session)/);
  await site.start(`[storage]\ndataDir = "@/repaired"\n${feeds}`);
  assert.deepEqual(await offsetsIn(site, 'order=oldest'), [1, 2, 3]);
  assert.equal((await site.items('/queues'))[0].waitingMessages, 3);
});

for (const [name, damage] of Object.entries({
  'a zeroed sector': (file: string) => alter(file, bytes => bytes.fill(0, 3e6, 3e6 + 512)),
  'a missing first file': (file: string) => rmSync(file),
})) {
  test(`repair fills the gap from ${name} with the messages of the accept log`, async t => {
    const site = new Site(t);
    const feeds = '[[streams]]\nname = "s"\nfilter = "t"\n[[queues]]\nname = "q"\nfilter = "t"';
    const sent = Array.from({ length: 160 }, (_, n) => `${n}`.padEnd(250_000, '.'));
    const backlogs = ['stream-s', 'queue-q'];
    await site.start(storage + feeds);
    await keepAccepted(site);
    const sender = await site.connect('sender');
    for (const text of sent) await sender.publishAsync('t', text, { qos: 1 });
    for (const one of backlogs)
      await until(() => readdirSync(site.dataDir).includes(`${one}-00000002.log`));
    await site.stop();
    for (const one of backlogs) damage(join(site.dataDir, `${one}-00000001.log`));
    const { saved, lost, recovered } = await repairStore(site.dataDir, site.path('repaired'));
    assert.deepEqual([saved.backlog, lost, recovered?.length], [2 * sent.length, [], 2]);
    await site.start(`[storage]\ndataDir = "@/repaired"\n${feeds}`);
    for (const filter of ['$stream/s@offset:1', '$queue/q']) {
      const reader = await site.connect(filter);
      const seen: number[] = [];
      reader.on('message', (_, payload) => seen.push(sent.indexOf(`${payload}`)));
      await reader.subscribeAsync(filter, { qos: 1 });
      await until(() => seen.at(-1) === sent.length - 1);
      assert.deepEqual(seen, [...sent.keys()]);
    }
  });
}

test('repair counts finished jobs neither as saved nor as lost', async t => {
  const site = new Site(t);
  await site.start(`${storage}[[queues]]\nname = "q"\nfilter = "t"`);
  await keepAccepted(site);
  const sender = await site.connect('sender');
  for (let n = 0; n < 160; n += 1) await sender.publishAsync('t', Buffer.alloc(25e4), { qos: 1 });
  await until(() => readdirSync(site.dataDir).includes('queue-q-00000002.log'));
  for (const offset of [1, 3, 100]) await site.api(`/api/v1/queues/q/jobs/${offset}`, 'DELETE');
  await site.stop();
  alter(join(site.dataDir, 'queue-q-00000001.log'), bytes => bytes.fill(1, 4096, 4608));
  const { saved, lost, recovered } = await repairStore(site.dataDir, site.path('repaired'));
  assert.match(`${recovered}`, /: 2 messages taken from the accept log, 2 messages already/);
  assert.deepEqual(lost, []);
  assert.equal(saved.backlog, 157);
  alter(join(site.dataDir, 'accept-00000001.log'), bytes => bytes.fill(1, 3e5, 3e5 + 512));
  const worse = await repairStore(site.dataDir, site.path('worse'));
  assert.match(`${worse.recovered}`, /: 1 message taken from the accept log, 2 messages already/);
  assert.match(`${worse.lost}`, /queue-q-00000001\.log, byte \d+: 1 message$/);
  await site.start('[storage]\ndataDir = "@/repaired"\n[[queues]]\nname = "q"\nfilter = "t"');
  assert.equal((await site.items('/queues'))[0].waitingMessages, 157);
});

test('a scheduled backup sets aside damage that nobody has read, and succeeds', async t => {
  const site = new Site(t);
  const queue = '[[queues]]\nname = "q"\nfilter = "t"';
  await site.start(storage + queue);
  const sender = await site.connect('sender');
  for (let n = 0; n < 80; n += 1) await sender.publishAsync('t', Buffer.alloc(5e5, 1), { qos: 1 });
  await until(() => readdirSync(site.dataDir).includes('queue-q-00000002.log'));
  await site.stop();
  alter(join(site.dataDir, 'queue-q-00000001.log'), bytes => bytes.writeUInt8(0, 12.3e6));
  await site.start(`${storage}backup.folder = "@/backups"\n${queue}`);
  await eventually(async () => {
    const [name] = readdirSync(site.path('backups'));
    assert.match(name, /^godwit-00000001/);
    await verifyStore(join(site.path('backups'), name));
  });
  assert.match(readdirSync(site.dataDir).join(), /queue-q-00000001\S+lost-2\.damaged/);
});

test('repair reports each user, session and message once, and no session of its own', {
  skip: nativeMissing() ?? false,
}, async t => {
  const site = new Site(t);
  const rest = `[acl]\nunrestrictedAnonymous = true\n[auth]\nallowAnonymous = "always"
    [[authenticators]]\ntype = "store"\nunrestricted = true\n[[streams]]\nname = "s"\nfilter = "t"`;
  await site.start(storage + rest);
  await site.api('/api/v1/users', 'POST', { name: 'ada', password: 'engine' });
  const sender = await site.connect('sender', { protocolVersion: 4, clean: false });
  // The stream's files get the older ones of these messages, and the accept log keeps them too.
  const payload = Buffer.alloc(1024 ** 2);
  for (let n = 0; n < 40; n += 1) await sender.publishAsync('t', payload, { qos: 1 });
  await until(() => readdirSync(site.dataDir).some(name => name.startsWith('stream-')));
  // The second home gets a copy of the user.
  await site.start(`${storage}${rest}\n[threads]\nhomes = 2`);
  await site.stop();
  const target = site.path('repaired');
  assert.equal(
    await godwit(['store', 'repair', site.dataDir, target]),
    `saved in ${target}: 1 user, 1 session, 0 queued messages, 40 messages of streams, queues and flows\n`,
  );
});
