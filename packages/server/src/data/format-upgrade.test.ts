import { deepEqual, equal } from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { inflateSync } from 'node:zlib';
import {
  Broker,
  type BrokerOptions,
  firstShareMap,
  memoryShareStore,
  setHomes,
} from '@godwit/broker';
import { openEngine } from '@godwit/storage-local';
import { exportStore, inspectStore } from './store.ts';

/**
 * Files that version 0.1.0 wrote, deflated. The clients `meter` and `$flow/mine` are subscribed to
 * `a/#`, and two messages wait for them; the second is retained.
 */
const files = {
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

test('data of format 2 opens whole, and gets format 3 with its first reader and 4 with its first peer', async t => {
  const folder = await mkdtemp(join(tmpdir(), 'godwit-format-'));
  t.after(() => rm(folder, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    await writeFile(join(folder, name), inflateSync(Buffer.from(text, 'base64')));
  }
  const run = async (options: BrokerOptions, payload: string): Promise<number> => {
    const broker = new Broker({
      ...options,
      engine: await openEngine(folder, { segmentBytes: 4096 }),
    });
    await broker.start();
    const { sessions, subscriptions, retainedMessages } = broker.metrics;
    broker.publish('a/new', payload, { qos: 1 });
    await broker.close();
    deepEqual([sessions, subscriptions, retainedMessages], [2, 2, 1]);
    return (await inspectStore(folder, 0)).format;
  };
  equal(await run({}, 'three'), 2);
  equal(await run({ readers: { all: { filters: ['#'] } } }, 'four'), 3);
  const store = memoryShareStore(firstShareMap(['a']));
  const mesh = { self: 'a', store, dial: () => Promise.reject(new Error('down')) };
  equal(await run({ mesh }, 'five'), 3);
  await setHomes(store, ['a', 'b']);
  equal(await run({ mesh }, 'six'), 4);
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
});
