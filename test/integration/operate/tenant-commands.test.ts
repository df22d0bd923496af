/** Every `ctl` command that takes a client identifier, a ban, a limit or a cause keeps to its tenant. */
import { deepEqual, doesNotMatch, ok, rejects } from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { NamesakeSite, north, south } from '../../support/dashboard/namesake-site.ts';

suite('commands for one tenant', () => {
  const site = new NamesakeSite({ after });
  const inNorth = (line: string) => site.ctl(...line.split(' '), '--mount-point', north);

  before(async () => {
    await site.open();
    for (const tenant of ['south', 'north'])
      await (await site.device(tenant)).publishAsync('readings', '{}', { qos: 1 }).catch(() => {});
  });

  for (const line of ['problems --json', 'diagnose gateway --json', 'refused --json']) {
    test(`${line} shows only north`, async () => {
      const text = await inNorth(line);
      ok(text.includes(north), text);
      doesNotMatch(text, /south/);
    });
  }

  test('trace shows only north', async () => {
    const trace = inNorth('trace --client-id gateway --packets 4');
    const isOver = trace.then(() => true);
    const gateways = [await site.device('south'), await site.device('north')];
    // The command does not say when it begins to listen.
    while (!(await Promise.race([isOver, Promise.resolve(false)])))
      for (const gateway of gateways) await gateway.publishAsync('x', '', { qos: 1 });
    const lines = (await trace).trim().split('\n');
    deepEqual([...new Set(lines.map(line => JSON.parse(line).mountPoint))], [north]);
  });

  test('client-limit, ban, explain and unban act on north', async () => {
    await inNorth('client-limit clientId gateway inflightMax=1');
    deepEqual(await site.tenantsIn('/client-limits'), [north]);
    await inNorth('ban clientId gateway');
    deepEqual(await site.tenantsIn('/clients?connected=true'), [south]);
    const explain = ['explain', 'publish', 'x', '--client-id', 'gateway', '--mount-point'];
    await rejects(site.ctl(...explain, north), /ended \(138\)/);
    await site.ctl(...explain, south);
    await inNorth('unban clientId gateway');
    deepEqual(await site.items('/bans'), []);
  });
});
