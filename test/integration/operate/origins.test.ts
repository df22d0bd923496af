import { rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { Site } from '../../support/site.ts';
import { threadTest } from '../../support/threads.ts';

for (const [name, toml] of [
  ["Node's driver", 'driver = "node"'],
  ['the native driver', 'driver = "native"'],
  ['a door thread', '[threads]\ndoors = 1'],
]) {
  test(`the log says how to allow an origin that ${name} has refused`, threadTest, async t => {
    const site = new Site(t);
    const page = { wsOptions: { origin: 'https://example.org' } };
    await site.start(`type = "ws"\n${toml}`);
    await rejects(site.connect('page', page));
    await site.logged(/add it to the listener's origins/);
    await site.start(`type = "ws"\norigins = ["https://example.org"]\n${toml}`);
    await site.connect('page', page);
  });
}
