/** Trials of starting a cluster, of moving data in and out, and of what its nodes tell. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import {
  appendFileSync,
  copyFileSync,
  mkdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { NatsLogs } from '@godwit/cluster-nats';
import { systemClock as clock } from '@godwit/runtime';
import { Fixture } from '@godwit/testkit/fixture';
import { testCertificates } from '@godwit/transport/test-certificates';
import { type Machine, token } from '../machine.ts';
import { clientOf, until } from '../site.ts';
import { expectQueued, queue, type Trials, within } from '../trial.ts';

const hourMs = 3_600_000;

async function expectRefusal({ node }: Machine, cause: RegExp): Promise<void> {
  const before = node.output.length;
  node.start();
  await until(`the node says ${cause}`, () => cause.test(node.output.slice(before)));
  equal(await node.exited, 1);
}

/** Runs a single broker on one of the machine's folders during `use`. */
async function alone(machine: Machine, folder: string, use: () => Promise<void>): Promise<void> {
  const open = ['-h', '0.0.0.0', '--set', 'auth.allowAnonymous=always'];
  const broker = machine.godwit('serve', ...open, '--data-dir', machine.path(folder));
  broker.start();
  await use();
  equal(await broker.stop('SIGTERM'), 0);
}

/** Runs the manual's `openssl` commands: a new authority, and a certificate for each machine. */
function certifyByManual(...machines: Machine[]): void {
  const manual = readFileSync(
    new URL('../../../../docs/operate/cluster-own-nats.md', import.meta.url),
    'utf8',
  );
  const [, authority, node] = /^(key=.*\n.*\n)([^`]+)/m.exec(manual)!;
  const nodes = machines.map(({ name, serverHost }) =>
    node.replace(/\ba\b/g, name).replace('10.0.0.1', serverHost),
  );
  const cwd = machines[0].path(`authority-${randomUUID()}`);
  mkdirSync(cwd);
  execFileSync('sh', ['-ec', authority + nodes.join('')], { cwd, stdio: 'pipe' });
  for (const machine of machines) {
    copyFileSync(join(cwd, 'ca.pem'), machine.path('ca.pem'));
    copyFileSync(join(cwd, `${machine.name}.pem`), machine.path('cert.pem'));
    copyFileSync(join(cwd, `${machine.name}.key`), machine.path('key.pem'));
  }
}

/** Resolves with `open` or the error's code. */
async function probe({ host }: Machine): Promise<string> {
  const socket = connect(1883, host);
  return once(socket, 'connect')
    .then(
      () => 'open',
      error => error.code,
    )
    .finally(() => socket.destroy());
}

export const setupTrials: Trials = {
  async 'move-in-and-out'(site) {
    const [a] = site.machines;
    const adopt = (...more: string[]): Promise<string> =>
      a.run('cluster', 'adopt', a.path('single'), '-c', a.path('godwit.toml'), ...more);
    for (const { server } of site.machines) server.start();
    await alone(a, 'data', () => queue(a, 'one', 'two'));
    await expectRefusal(a, /data of a single broker.*godwit cluster adopt/);
    renameSync(a.path('data'), a.path('single'));
    match(await adopt(), /^0 /);
    await expectQueued(await site.start(), 'one', 'two');
    await queue(a, 'discarded');
    match(await adopt(), /^1 .*has data; --replace/);
    match(await adopt('--replace'), /^0 /);
    await expectQueued(a, 'one', 'two');
    const home = await site.healthy();
    await queue(home, 'three');
    const [door, last] = site.others(home);
    for (const machine of [door, home]) {
      equal(await machine.node.stop('SIGTERM'), 0);
      await within(3, 'served', site.served(last));
      await alone(machine, 'data/copy', () => expectQueued(machine, 'three'));
    }
    await expectRefusal(door, /copy holds the data of a single broker/);
  },

  async refusals(site) {
    const [a, b, c] = site.machines;
    const temporary = site.own(new Fixture()).folder;
    site.defer(() => c.server.stop());
    const undo = c.edit('nats.conf', 'sync_interval: always', '');
    c.edit('nats.conf', c.path('nats'), temporary);
    c.server.start();
    await expectRefusal(c, /answers before it has synced.*in the temporary folder/s);
    await c.server.stop();
    undo();
    for (const service of [a.server, b.server, c.server, a.node, b.node]) service.start();
    await Promise.all([site.served(a), site.served(b)]);
    c.node.environment = { CLOCK_LEAD_MS: `${hourMs}` };
    await expectRefusal(c, /cannot be part.*clock is 3\d+ s ahead of node/);
    c.node.environment = {};
    const restore = c.edit(
      'godwit.toml',
      /node = "c"(.*)cert = .*/s,
      `node = "a"$1cert = "${a.path('cert.pem')}"\nkey = "${a.path('key.pem')}"`,
    );
    await expectRefusal(c, /already runs at 192.0.2.11:1884/);
    restore();
    writeFileSync(c.path('data/copy/cluster-id'), 'another cluster');
    await expectRefusal(c, /two clusters are named/);
    await Promise.all([a.node.stop(), b.node.stop()]);
    const [ca, cert, key] = ['ca', 'cert', 'key'].map(name => a.path(`${name}.pem`));
    const servers = [`nats://${a.serverHost}:4222`];
    const { home } = new NatsLogs({ name: 'plant', servers, clock, tls: { ca, cert, key } });
    await until('a newer version has written', async () => {
      await home.append(Buffer.from('{"format":99}'), (await home.last())!.number);
      return true;
    });
    await expectRefusal(a, /logs have format 99/);
  },

  async 'foreign-authority'(site) {
    const [a, b, c] = site.machines;
    certifyByManual(a, b);
    certifyByManual(c);
    const both = Buffer.concat([a, c].map(machine => readFileSync(machine.path('ca.pem'))));
    for (const machine of site.machines) {
      writeFileSync(machine.path('both.pem'), both);
      machine.edit('nats.conf', /ca\.pem/g, 'both.pem');
    }
    for (const service of [a.server, b.server, c.server, a.node, b.node]) service.start();
    await Promise.all([site.served(a), site.served(b)]);
    await expectRefusal(c, /shares no certificate authority with the cluster/);
    // A node that trusts no running log server cannot read the home record, so it waits.
    await c.server.stop();
    c.node.start();
    await site.problem(c, new RegExp(`no quorum.*${a.serverHost}:4222 \\([^)]*certificate`));
  },

  async doors(site) {
    for (const machine of site.machines)
      machine.edit('godwit.toml', '[limits]', '[limits]\npacketBytesMax = 4_000_000');
    const home = await site.start();
    const [door, other] = site.others(home);
    const { output } = door.node;
    for (let count = 0; count < 20; count += 1) equal(await probe(door), 'open');
    equal((await door.get('/readyz')).status, 200);
    const browser = await clientOf(door, { protocol: 'ws', port: 8080, path: '/mqtt' });
    const secure = await clientOf(other, { protocol: 'mqtts', rejectUnauthorized: false });
    equal(await home.metric('godwit_connections_accepted_total'), 2);
    equal(door.node.output, output);
    const counts = await Promise.all(
      [home, door, other].map(machine => machine.metric('godwit_clients')),
    );
    deepEqual(counts, [2, 0, 0]);
    match(await (await door.get('/api/v1/clients')).text(), /192\.0\.2\.254/);
    for (const path of ['/metrics', '/api/v1/cluster', '/api/v1/clients']) {
      equal((await fetch(`http://${door.host}:9090${path}`)).status, 401);
    }
    const large = Buffer.alloc(3_000_000, 'large');
    const arrival = new Promise<Buffer>(resolve =>
      secure.once('message', (_, payload) => resolve(payload)),
    );
    await secure.subscribeAsync('large');
    await browser.publishAsync('large', large, { qos: 1, retain: true });
    ok(large.equals(await arrival));
    writeFileSync(other.path('token'), `${token}-changed`);
    door.ip(`route add blackhole ${home.host}`);
    await within(
      15,
      'the ports refuse',
      until('the ports close', async () => (await probe(door)) === 'ECONNREFUSED'),
    );
    equal((await door.get('/readyz')).status, 503);
    await site.problem(
      home,
      new RegExp(`the file .*token .* differs between nodes ${home.name} and ${other.name}`),
    );
    door.ip(`route del blackhole ${home.host}`);
    await site.served(door);
  },

  async access(site) {
    const listener = (name: string, port: number, more = ''): string =>
      `listeners = [\n{ name = "${name}", host = "0.0.0.0", port = ${port}${more} },`;
    for (const machine of site.machines) {
      machine.edit(
        'godwit.toml',
        'listeners = [',
        listener('staff', 1900, ', allowAnonymous = "never"'),
      );
    }
    const home = await site.start();
    const [door] = site.others(home);
    await site.served(door);
    await rejects(clientOf(door, { port: 1900 }), { code: 0x87 });
    door.edit('godwit.toml', 'listeners = [', listener('extra', 1901));
    door.node.signal('SIGHUP');
    await until('the listener is open', () => door.node.output.includes(':1901'));
    await rejects(clientOf(door, { port: 1901 }));
    await until('the home says why', () => /no listener named .*extra/.test(home.node.output));
    for (const machine of site.machines) writeFileSync(machine.path('token'), `${token}-new`);
    const headers = { authorization: `Bearer ${token}-new`, connection: 'close' };
    for (const path of ['/metrics', '/api/v1/clients']) {
      await until('the old token is refused', async () => (await door.get(path)).status === 401);
      equal((await fetch(`http://${door.host}:9090${path}`, { headers })).status, 200);
    }
  },

  async 'flow-to-a-late-broker'(site) {
    const [a] = site.machines;
    const flow =
      '[remotes.far]\nurl = "mqtt://192.0.2.50:2883"\n[[flows]]\nname = "out"\nfrom = "queued"\nto = "far:arrived"\n';
    for (const machine of site.machines) machine.edit('godwit.toml', /$/, flow);
    a.godwit('serve', '-h', '0.0.0.0', '-p', '2883', '--set', 'auth.allowAnonymous=always').start();
    const home = await site.start();
    await queue(home, 'one', 'two');
    await home.node.stop();
    await queue(site.others(home)[0], 'three');
    const arrived: string[] = [];
    const far = await clientOf(a, { port: 2883 });
    await far.on('message', (_, payload) => arrived.push(`${payload}`)).subscribeAsync('arrived');
    a.ip('addr add 192.0.2.50/24 dev eth0');
    await until('the backlog has arrived', () => arrived.includes('three'));
    deepEqual(arrived, ['one', 'two', 'three']);
  },

  async 'power-returns'(site) {
    await queue(await site.start(), 'kept');
    await site.powerOff();
    for (const { node } of site.machines) node.start();
    for (const machine of site.machines) await site.problem(machine, /no quorum/);
    match((await site.machines[0].status()).problems[0], /no quorum/);
    for (const { server } of site.machines) server.start();
    await expectQueued(await within(60, 'healthy', site.healthy()), 'kept');
  },

  async 'new-addresses'(site) {
    await queue(await site.start(), 'kept');
    for (let round = 0; round < 5; round += 1) {
      for (const [at, machine] of site.machines.entries()) {
        await machine.node.stop();
        const host = `192.0.2.${100 + round * 3 + at}`;
        machine.ip(`addr del ${machine.host}/24 dev eth0`);
        machine.ip(`addr add ${host}/24 dev eth0`);
        machine.edit('godwit.toml', `${machine.host}:1884`, `${host}:1884`);
        machine.host = host;
      }
      equal((await (await site.start()).status()).nodes.length, 3);
    }
    await expectQueued(site.machines[0], 'kept');
  },

  async certificates(site) {
    const home = await site.start();
    const [door] = site.others(home);
    const client = await clientOf(door);
    const next = await testCertificates();
    for (const machine of site.machines) {
      appendFileSync(machine.path('ca.pem'), next.ca);
      machine.server.signal('SIGHUP');
    }
    const both = { ...next, ca: site.authority.ca + next.ca };
    for (const machine of site.machines) {
      await site.certify(machine, 13, both);
      await site.problem(home, new RegExp(`node ${machine.name}: the certificate .* expires at`));
      await site.certify(machine, 30, both);
      await site.healthy();
    }
    ok(client.connected);
    await home.node.stop();
    await site.start();
  },

  async 'wrong-clock'(site) {
    const home = await site.start();
    const [wrong, right] = site.others(home);
    await queue(home, 'kept');
    await wrong.node.stop();
    wrong.node.environment = { CLOCK_LEAD_MS: `${hourMs}` };
    wrong.node.start();
    await site.problem(home, new RegExp(`node ${wrong.name}: this node's clock is`));
    await site.served(wrong);
    await home.node.stop();
    await site.served(wrong);
    equal((await right.status()).home, right.name);
    await right.node.stop();
    await expectQueued(wrong, 'kept');
  },
};
