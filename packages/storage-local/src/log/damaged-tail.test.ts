/** After a crash, damage to an accepted entry in the newest file does not pass for a torn write. */
import { equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { DataDirectory } from '../data-directory.ts';
import { LocalEngine } from '../local-engine.ts';
import { verifyData } from '../maintenance/inspect-data.ts';
import { World } from '../testing/world.ts';

const name = 'accept-00000001.log';

async function crashed() {
  const world = new World();
  const { accept } = await world.start();
  for (const text of ['first', 'second', 'last']) await accept(Buffer.from(text));
  await world.crash();
  const damage = (text: string): void => {
    const content = world.disk.content(name);
    content[Buffer.from(content).indexOf(text)] ^= 0xff;
  };
  return { world, damage };
}

for (const texts of [['first'], ['second'], ['second', 'last']]) {
  test(`a check and a start both report damage to the ${texts.join(' and ')} entry`, async () => {
    const { world, damage } = await crashed();
    for (const text of texts) damage(text);
    equal((await verifyData(world.disk)).length, 1);
    await rejects(world.start(), { code: 'corrupt' });
  });
}

test('a start fails if an entry that it has loaded is damaged before it is synced again', async () => {
  const { world, damage } = await crashed();
  const engine = new LocalEngine({
    clock: world.clock,
    data: await DataDirectory.open(world.disk),
  });
  await engine.start();
  const entry = (_: number, bytes: Uint8Array): number => {
    if (`${Buffer.from(bytes)}` === 'last') damage('last');
    return 1;
  };
  await rejects(engine.accepts.load({ entry, mark() {} }), { code: 'corrupt' });
});
