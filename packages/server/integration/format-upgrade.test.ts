import { deepEqual, equal } from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { inflateSync } from 'node:zlib';
import { Gate } from '@godwit/auth';
import { UserStore } from '@godwit/auth/internal';
import { Broker, type BrokerOptions } from '@godwit/broker';
import {
  firstShareMap,
  formatOfSetting,
  memoryShareStore,
  setHomes,
  settingsFormat,
} from '@godwit/broker/internal';
import { systemClock } from '@godwit/runtime';
import { DataDirectory, LocalEngine, NodeDisk, openEngine } from '@godwit/storage-local';
import { Fixture } from '@godwit/testkit/fixture';
import { withEngine } from '../src/data/data-folder.ts';
import { exportStore, importStore, inspectStore } from '../src/data/store.ts';

/**
 * Files that version 0.1.0 wrote, deflated. The clients `meter` and `$flow/mine` are subscribed to
 * `a/#`, and two messages wait for them; the second is retained.
 */
const format2 = {
  'accept-00000001.log': `
    eJxzDw82ZEABDgwMDBcc17uf0S2ZaLzXPTzIMAlJnImBgUGBgYHBKnz+H7/HhRMZdUBy8gwMDCAZRihmYGBkQjCN
    uBmYE/UNGRgZ8vNSwRqYkDUwITRAmcZgDUYMjAwl5fkgF/CDxQ+AXQBiLWJgYBAyffTtyJquEmaQABtEswMDA0g5
    A5ryi1CvhfmnhQIAdfogmw==`,
  'godwit.json': `
    eJyrVkrLL8pNLFGyMqrlMjIyNLc0N7Q0M+ICAFxyBlQ=`,
  'state-00000001.log': `
    eJxzDw82ZMAAH+x9/v9nKN/65Y57eJChPJI4IwMDgwIDA0NysYr+zx2/vzIysjIwMOSmlqQWCTAwMICk/////x+m
    AaRdBE17PAMDQ2uxqu6tBzP5GJlA2g31E/WVWaHaGbBZORlq5d7MprVEWKmCpv0SAwPDz8//Mn7G7HnMyMjFwMCg
    kpaTX66fm5mXCjKDiQhnizEyMMSFuQSeer+rBOJsIwxno9vrxQixl/PHup3E2quMZkYfIwND46+2qQIerz4zMjMz
    MDAk6huJgTRzQtUZczMwJ+obMTAylJTng4xAjkgQeZERwpM82+0EAHkfYsE=`,
};

/** The same data after commit 109ca45 added the message `three`, the reader `all`, and `four`. */
const format3 = {
  'accept-00000001.log': `
    eJxzDw82ZEABDgwMDBcc17uf0S2ZaLzXPTzIMAlJnImBgUGBgYHBKnz+H7/HhRMZdUBy8gwMDCAZRihmYGBkQjCNuBmYE/UNGRgZ8vNS
    wRqYkDUwITRAmcZgDUYMjAwl5fkgF/CDxQ+AXQBiLWJgYBAyffTtyJquEmaQABtEswMDA0g5A5ryi1CvhfmnhQIAdfogmw==`,
  'accept-00000002.log': `
    eJxzDw82/MgABQp5DgwMCQwMDA8che5EmCzS/d/gHh5kGAKWhIgzgpQxMDBs063u1hcpS2E0AMnJMzAwMDEwMIBkmcGqGZkQTCN+BtZE
    /bzUcgZGhpKMotRUsLgYRI8DA8PjZV/XLGKEkGmle2aB7IQ4qAFsJ4g1BerE6u7gLACGQSId`,
  'accept-00000003.log': `
    eJxzDw823MIABQFVDgwMDQwMDC8cjxu/Pvf8k/tZ9/AgwxSwJESckYGBQYGBgWH2hPUbph5KWsEI1MHAYcDAwPB32dc1ixiZGRgYQJgR
    rIcRRLFAmEwIphEfA2uifl5qOQMjQ1p+aRFIA4MYAwMDEwODA8wkCJlWumcWyA0QBy4AuwHEWgJ1cuurgFoAxJ0q2Q==`,
  'godwit.json': `
    eJyrVkrLL8pNLFGyMq7lMjIzNjOzMDU3NeUCAFyyBlw=`,
  'state-00000001.log': `
    eJxzDw82ZMAAH+x9/v9nKN/65Y57eJChPJI4IwMDgwIDA0NysYr+zx2/vzIysjIwMOSmlqQWCTAwMICk/////x+mAaRdBE17PAMDQ2ux
    qu6tBzP5GJlA2g31E/WVWaHaGbBZORlq5d7MprVEWKmCpv0SAwPDz8//Mn7G7HnMyMjFwMCgkpaTX66fm5mXCjKDiQhnizEyMMSFuQSe
    er+rBOJsIwxno9vrxQixl/PHup3E2quMZkYfIwND46+2qQIerz4zMjMzMDAk6huJgTRzQtUZczMwJ+obMTAylJTng4xAjkgQeZERwpM8
    2+0EAHkfYsE=`,
  'state-00000002.log': `
    eJxzDw82/MjIAAEC9Q4Qxgf7L2fv9WgYXPvnHh5k6MwAAx/smRgYGBQYGBjk9L8eec6z8QkjIysDA0NuaklqkQADAwPIpP////+HaWBk
    5GJgYFBJy8kv18/NzEsFqWFCUwOyggHJChDZDOWtEp6vAgArACL/`,
  'state-00000003.log': `
    eJxzDw82XMwABQtaHCCMD/aTK7dz/FqdWO0eHmSoBZNn+GDPCFSmwMDA4HN58+ZgEykHRkZOBgYGlbSc/HL9xJwccQYGBmYGBob/////
    h2hhZ2AoSk1MSS0CmeSMZBITAwNDFgMDg5z+1yOBKskbGRlZGRgYclNLUosEGBgYGFFMYWBgZOSCW5SbmZcKUsOEpgZkBQOSFSDyLJT3
    zJT9KwAo4TJG`,
};

const readers = { all: { filters: ['#'] } };

async function folderWith(t: TestContext, files: Record<string, string>) {
  const fixture = new Fixture(t);
  const { folder } = fixture;
  for (const [name, text] of Object.entries(files)) {
    await writeFile(join(folder, name), inflateSync(Buffer.from(text, 'base64')));
  }
  return folder;
}

/** Starts a broker, publishes one message, and returns the data's format afterwards. */
async function run(folder: string, options: BrokerOptions, payload: string) {
  await using fixture = new Fixture();
  const broker = fixture.own(
    new Broker({
      ...options,
      engine: await openEngine(folder, { segmentBytes: 4096 }),
    }),
  );
  await broker.start();
  const { sessions, subscriptions, retainedMessages } = broker.metrics;
  broker.publish('a/new', payload, { qos: 1 });
  await broker.close();
  deepEqual([sessions, subscriptions, retainedMessages], [2, 2, 1]);
  return (await inspectStore(folder, 0)).format;
}

async function checkUpgradeTo4(folder: string) {
  const store = memoryShareStore(firstShareMap(['a']));
  const mesh = { self: 'a', store, dial: () => Promise.reject(new Error('down')) };
  equal(await run(folder, { mesh }, 'five'), 3);
  await setHomes(store, ['a', 'b']);
  equal(await run(folder, { mesh }, 'six'), 4);
  const messages: string[] = [];
  await exportStore(folder, line => {
    const { kind, payload, targets } = JSON.parse(line);
    if (kind === 'message') messages.push(`${atob(payload)} for ${targets.length}`);
  });
  deepEqual(messages, [
    'one for 2',
    'two for 2',
    'three for 2',
    'four for 3',
    'five for 2',
    'six for 2',
  ]);
}

test('data of format 2 opens whole, and gets format 3 with its first reader and 4 with its first peer', async t => {
  const folder = await folderWith(t, format2);
  equal(await run(folder, {}, 'three'), 2);
  equal(await run(folder, { readers }, 'four'), 3);
  await checkUpgradeTo4(folder);
});

test('data of format 3 opens whole, and gets format 4 with its first peer', async t => {
  await checkUpgradeTo4(await folderWith(t, format3));
});

test('older data gets format 5 with its first setting, and keeps all that it had', async t => {
  const folder = await folderWith(t, format3);
  const before = await linesOf(folder);
  await withEngine(folder, async engine => {
    await engine.start();
    await engine.useFormat?.(settingsFormat);
    await engine.settings?.put('rule-sets/a', Buffer.from('{}'));
  });
  const setting = '{"kind":"setting","key":"rule-sets/a","value":"{}"}\n';
  deepEqual(await linesOf(folder), [...before, setting]);
  equal(await run(folder, { readers }, 'five'), 5);
});

test('older data gets format 6 when damage is set aside, and keeps all else', async t => {
  const folder = await folderWith(t, format3);
  const before = await linesOf(folder);
  const data = await DataDirectory.open(await NodeDisk.open(folder));
  const engine = new LocalEngine({ clock: systemClock, data, onDamage: () => {} });
  await engine.start();
  await (await engine.streams.open('notes', 1000)).append(1, 1, Buffer.from('x'));
  await writeFile(join(folder, 'notes-00000001.log'), '');
  deepEqual(
    [data.format, await engine.streams.setDamageAside!('notes-00000001.log'), data.format],
    [3, true, 6],
  );
  await engine.stop(60_000);
  data.close();
  deepEqual(await linesOf(folder), before);
});

test("older data gets format 7 with another broker's hash, and keeps all else", async t => {
  const folder = await folderWith(t, format3);
  const before = await linesOf(folder);
  const engine = await openEngine(folder);
  await engine.start();
  const users = new UserStore(new Gate({ runningMax: 1, waitingMax: 1 }));
  await users.open(
    Object.assign(engine.users, { raiseFormat: (format: number) => engine.useFormat!(format) }),
  );
  await users.put('ada', { hash: `$sha256-suffix$salt$${'0'.repeat(64)}` });
  await engine.stop(60_000);
  equal((await inspectStore(folder, 0)).format, 7);
  const after = await linesOf(folder);
  deepEqual(
    before.filter(line => !after.includes(line)),
    [],
  );
});

test('older data gets format 8 with a flow on every home, and keeps all else', async t => {
  const folder = await folderWith(t, format3);
  const before = await linesOf(folder);
  await withEngine(folder, async engine => {
    await engine.start();
    await engine.useFormat!(formatOfSetting('flows/all', { everyHome: true }));
  });
  equal((await inspectStore(folder, 0)).format, 8);
  deepEqual(await linesOf(folder), before);
});

test('an import raises the format only for rows that an older version would misread', async t => {
  for (const [kind, value, format] of [
    ['user', { hash: 'h', groups: [] }, 2],
    ['user', { hash: 'h', groups: [], disabled: true }, 5],
    ['user', { hash: 'h', groups: [], certificates: [] }, 6],
    ['user', { hash: 'h', groups: [], oldPassword: {} }, 6],
    ['user', { hash: '$2b$h', groups: [] }, 7],
    ['user', { hash: 'h', groups: [], oldPassword: { earlierHashes: ['$2b$h'] } }, 7],
    ['setting', {}, 5],
  ] as const) {
    const folder = await folderWith(t, {});
    const row = { kind, key: 'a', value: JSON.stringify(value) };
    const lines = [{ archive: 'godwit', version: 1 }, row].map(one => JSON.stringify(one));
    await importStore(folder, Readable.from(lines.map(line => Buffer.from(line))), false);
    const report = await inspectStore(folder, 0);
    deepEqual([report.format, report.counts[kind]], [format, 1]);
  }
});

async function linesOf(folder: string): Promise<string[]> {
  const lines: string[] = [];
  await exportStore(folder, line => void lines.push(line));
  return lines;
}
