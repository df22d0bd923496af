/** Every `ctl` command that takes a client identifier, a ban, a limit or a cause keeps to its tenant. */
import { deepEqual, doesNotMatch, match, ok, rejects } from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { accessCommands } from '../../../packages/cli/src/ctl/access-commands.ts';
import { clientCommands } from '../../../packages/cli/src/ctl/client-commands.ts';
import { diagnosisCommands } from '../../../packages/cli/src/ctl/diagnosis-commands.ts';
import { messageCommands } from '../../../packages/cli/src/ctl/message-commands.ts';
import { reportCommands } from '../../../packages/cli/src/ctl/reports/report-commands.ts';
import { NamesakeSite, north, south } from '../../support/namesake-site.ts';

suite('commands for one tenant', () => {
  const site = new NamesakeSite({ after });
  const inNorth = (line: string) => site.ctl(...line.split(' '), '--mount-point', north);

  before(async () => {
    await site.open();
    for (const tenant of ['south', 'north'])
      await (await site.device(tenant)).publishAsync('readings', '{}', { qos: 1 }).catch(() => {});
  });

  test('each command with a client identifier or a cause has the option', () => {
    const all = [
      accessCommands,
      clientCommands,
      diagnosisCommands,
      messageCommands,
      reportCommands,
    ];
    for (const { usage, options = [] } of all.flat()) {
      const text = usage + JSON.stringify(options);
      if (/clientId|<kind> <value>|--client-id|--cause-id|^problems/.test(text))
        match(text, /--mount-point/, usage);
    }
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
    while (!(await Promise.race([isOver, false])))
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
