/** Without a readable list of files, a start still finds all data, and still notices a hole in a log. */
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import type { SimulatedDisk } from '../disk/simulated-disk.ts';
import { World } from '../testing/world.ts';
import { FILE_LIST } from './file-list.ts';

async function withDamagedList(): Promise<World> {
  const world = new World();
  const { accept } = await world.start();
  for (let n = 0; n < 16; n += 1) await accept(new Uint8Array(4000).fill(1));
  await world.crash();
  world.disk.content(FILE_LIST).fill(0, 0, 10);
  return world;
}

test('a damaged list of files is reported, and costs no entry', async () => {
  const world = await withDamagedList();
  const reports: unknown[] = [];
  world.onDamage = damage => void reports.push(damage);
  equal((await world.start()).found.size, 16);
  deepEqual(reports, [{ file: FILE_LIST, count: 0 }]);
});

const harms: [string, (disk: SimulatedDisk, name: string) => unknown, string][] = [
  ['is gone', (disk, name) => disk.remove(name), 'it is missing'],
  ['is zeroed', (disk, name) => disk.content(name).fill(0), 'header is damaged'],
  ['has lost its header', (disk, name) => disk.content(name).fill(0, 0, 16), 'header is damaged'],
  ['has lost its end', (disk, name) => disk.content(name).fill(0, 6000), 'record is damaged'],
];

for (const [title, harm, cause] of harms) {
  test(`each start names a file in the middle that ${title}, and leaves no file open`, async () => {
    const world = await withDamagedList();
    const name = (await world.disk.list()).filter(one => one.startsWith('accept')).sort()[1];
    await harm(world.disk, name);
    for (const _ of [1, 2]) {
      await rejects(world.start(), { code: 'corrupt', message: new RegExp(`${name}.*${cause}`) });
      await world.crash();
      equal(world.open, 0);
    }
  });
}
