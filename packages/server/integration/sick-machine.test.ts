/** The table of faults, on real nodes in virtual time. The trials `sick-…` run it on real machines. */
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { sleep } from '@godwit/runtime';
import { HomeLease } from '@godwit/storage-local/internal/replicated';
import { SeededRandom } from '@godwit/testkit';
import { isLongRun } from '@godwit/testkit/internal';
import type { ByteStream } from '@godwit/transport';
import { LinkPort } from '../src/cluster/door/link-port.ts';
import { HomeTerm } from '../src/cluster/failover/home-term.ts';
import { stopObstacles } from '../src/cluster/index.ts';
import { TestCluster } from '../src/testing/test-cluster.ts';

/** Three machines, each with a node and a log server. One of them runs no home. */
class Machines extends TestCluster {
  /** The links that cannot be opened, each as the names of its two ends. */
  readonly blocked = new Set<string>();
  /** The nodes that keep their log servers off. */
  readonly pausing = new Set<string>();
  readonly #links: { ends: string; stream: ByteStream }[] = [];

  async start(t: TestContext): Promise<void> {
    const { connect } = LinkPort.prototype;
    const { mock } = t.mock.method(LinkPort.prototype, 'open');
    const { blocked } = this;
    const links = this.#links;
    t.mock.method(
      LinkPort.prototype,
      'connect',
      async function (this: LinkPort, node: string, link: string) {
        const ends = 'abc'[mock.calls.findIndex(call => call.this === this)] + node;
        if (blocked.has(ends)) throw new Error('timeout');
        const stream = await connect.call(this, node, link);
        links.push({ ends, stream });
        return stream;
      },
    );
    for (const [at, { name }] of this.logs.servers.entries()) this.logs.start(name, 'abc'[at]);
    for (const name of 'abc')
      await this.add(name, { pauseLogServer: isPaused => this.#pause(name, isPaused) });
    await this.until(
      () => new Set(this.status.homes?.flatMap(({ node }) => node ?? [])).size === 2,
    );
    await this.healthy();
  }

  #pause(name: string, isPaused: boolean): void {
    if (isPaused === this.pausing.has(name)) return;
    this.pausing[isPaused ? 'add' : 'delete'](name);
    this.logs[isPaused ? 'stop' : 'start'](name);
  }

  block(from: string, to: string): void {
    this.blocked.add(from + to);
    for (const { ends, stream } of this.#links) if (ends === from + to) stream.destroy();
  }

  delay(one: string, other: string, isNow: () => boolean): void {
    this.condition(one).isLate = server => server === other && isNow();
    this.condition(other).isLate = server => server === one && isNow();
  }

  /** Returns a function that is true for `ms`, then false for as long, and so on. */
  inTurn(ms: number): () => boolean {
    const startMs = this.clock.monotonicMs();
    return () => (this.clock.monotonicMs() - startMs) % (2 * ms) < ms;
  }

  asideAt(name: string): string | undefined {
    const { alarms } = this.node(name).status();
    return alarms?.find(({ code }) => code === 'node-set-aside')?.facts?.node;
  }
}

const settings = 'homes = 2\nrebalanceSeconds = 1';
const roles = ['first home', 'second home', 'no home'];
type Start = (cluster: Machines, victim: string, peer: string) => unknown;
const spoil =
  (fields: object): Start =>
  (cluster, victim) =>
    Object.assign(cluster.condition(victim), fields);
const random = new SeededRandom(1);

/** The last column is the role that every run tries. A long run tries all roles. */
const faults: [name: string, start: Start, cause: RegExp, role?: string][] = [
  ['a slow disk', spoil({ syncMs: 400 }), /its disk takes 400 ms/, 'first home'],
  ['a hung disk', spoil({ syncMs: 1e9 }), /its disk does not answer/],
  ['a nearly full disk', spoil({ freeBytes: 5e8 }), /its disk is almost full/],
  ['a read-only disk', spoil({ diskError: 'EROFS' }), /its disk fails with EROFS/],
  ['a starved node', spoil({ timerLagMs: 400 }), /too little CPU time/],
  [
    'a cut link',
    (cluster, victim, peer) => {
      cluster.block(victim, peer);
      cluster.block(peer, victim);
      cluster.delay(victim, peer, () => true);
    },
    /its link to node/,
  ],
  [
    'a one-way link',
    (cluster, victim, peer) => cluster.block(victim, peer),
    /its link to node/,
    'second home',
  ],
  [
    'a lossy link',
    (cluster, ...ends) => cluster.delay(...ends, () => random.chance(0.5)),
    /its link to node/,
  ],
  [
    'a bad cable under traffic',
    (cluster, victim) => {
      const isLost = (): boolean => cluster.clock.monotonicMs() % 7_000 < 1_000;
      for (const name of cluster.names) {
        const condition = cluster.condition(name);
        condition.isLate = server => (name === victim) !== (server === victim) && isLost();
        condition.trafficBytes = name === victim ? 7e5 : 1e6;
      }
    },
    /its links to other nodes/,
    'first home',
  ],
  [
    'a flapping link',
    (cluster, ...ends) => cluster.delay(...ends, cluster.inTurn(3_000)),
    /its link to node/,
  ],
  [
    'a flapping machine',
    (cluster, victim) =>
      Object.assign(cluster.condition(victim), { isUnplugged: cluster.inTurn(6_000) }),
    /coming and going/,
    'no home',
  ],
  // The cluster takes a paused process for a dead one, and sets nobody aside.
  ['a paused node', spoil({ isPaused: true, isUnplugged: () => true }), /^node \w is down/],
  ['a paused log server', (cluster, victim) => cluster.logs.stop(victim), /log server \S+ is down/],
];

async function sickRun(
  cluster: Machines,
  start: Start,
  cause: RegExp,
  role: string,
): Promise<void> {
  const byRole = [...new Set([...cluster.status.homes!.map(({ node }) => node!), ...'abc'])];
  const victim = byRole[roles.indexOf(role)];
  const [peer, witness] = byRole.filter(name => name !== victim);
  const status = () => cluster.node(witness).status();
  const publish = async (text: string): Promise<void> => {
    const writer = await cluster.connect(witness, text);
    writer.publish('news', text);
    await cluster.until(() => writer.acknowledged === 1);
  };
  const ids = ['ant', 'bee', 'cat', 'dog'];
  const clients = [];
  for (const node of [victim, peer]) {
    for (const id of ids) {
      const client = await cluster.connect(node, id + node, { isStored: true });
      clients.push({ node, client });
    }
  }
  for (const id of ids)
    (await cluster.connect(witness, id, { isStored: true, filter: 'news' })).destroy();
  await publish('before');
  const startMs = cluster.clock.monotonicMs();
  start(cluster, victim, peer);
  await cluster.until(() => cause.test(status().problems[0]));
  const aside = cluster.asideAt(witness);
  const blamed = /link to/.test(cause.source) && role === 'first home' ? peer : victim;
  equal(aside, /is down/.test(cause.source) ? undefined : blamed);
  await cluster.until(() =>
    status().homes!.every(one => one.state === 'serving' && one.node !== aside),
  );
  if (aside !== undefined) {
    const leaving = clients.filter(({ node }) => node === aside);
    await cluster.until(
      () => cluster.node(aside).urls.length === 0 && leaving.every(({ client }) => client.isClosed),
    );
  }
  await publish('during');
  ok(cluster.clock.monotonicMs() - startMs <= 30_000);
  for (const id of ids) {
    const reader = await cluster.connect(witness, id, { isStored: true });
    await cluster.until(() => reader.received.length === 2);
    deepEqual(reader.received, ['news before', 'news during']);
  }
  await cluster.pass(1_000);
  deepEqual([...cluster.pausing], /going|answer|EROFS/.test(cause.source) ? [victim] : []);
  cluster.blocked.clear();
  if (/log server/.test(cause.source)) cluster.logs.start(victim);
  for (const name of byRole) cluster.condition(name).mend();
  await cluster.healthy();
  for (const id of ids) await cluster.connect(blamed, id);
}

for (const [name, start, cause, usualRole] of faults) {
  for (const role of roles.filter(one => isLongRun || one === usualRole)) {
    test(`${name} of the machine with ${role} is out of the way in 30 s, until it is mended`, async t => {
      await using cluster = new Machines(settings);
      await cluster.start(t);
      await sickRun(cluster, start, cause, role);
    });
  }
}

test('a machine warns of its disk, is set aside, and returns when it is needed or an operator says so', async t => {
  await using cluster = new Machines(settings);
  await cluster.start(t);
  const {
    home,
    doors: [victim, other],
  } = cluster;
  const get = (path: string) =>
    cluster.wait(fetch(cluster.node(victim).adminUrl + path).then(answer => answer.text()));
  cluster.condition(victim).freeBytes = 8e9;
  await cluster.until(() => cluster.status.problems.length > 0);
  match(
    cluster.status.problems.join(),
    new RegExp(`^node ${victim}: the disk space .* is 92% full$`),
  );
  cluster.condition(victim).freeBytes = 5e8;
  await cluster.until(() => cluster.asideAt(victim) === victim);
  match(
    await get('/metrics'),
    /set_aside 1\n.*disk_free_bytes 500000000\n.*disk_sync_seconds 0\n/s,
  );
  deepEqual([await get('/livez'), await get('/readyz')], ['alive\n', 'not ready: draining\n']);
  const startMs = cluster.clock.monotonicMs();
  await cluster.wait(cluster.node(home).caughtUp());
  ok(cluster.clock.monotonicMs() - startMs < 10_000);
  cluster.logs.stop(other);
  await cluster.connect(victim, 'device');
  await cluster.until(() => /although its disk .* have no quorum/.test(cluster.status.notes![0]));
  cluster.logs.start(other);
  await cluster.until(() => cluster.asideAt(home) === victim);
  await cluster.api('DELETE', `/drain?node=${victim}`);
  await cluster.until(() => /an operator has put it back/.test(cluster.status.notes![0]));
  await cluster.connect(victim, 'device');
});

test('a machine that answers late stays in service while its traffic explains that', async t => {
  await using cluster = new Machines(settings);
  await cluster.start(t);
  const {
    home,
    doors: [victim],
  } = cluster;
  for (const name of cluster.names)
    cluster.condition(name).isLate = server => (name === victim) !== (server === victim);
  cluster.condition(victim).trafficBytes = 1e6;
  await cluster.pass(20_000);
  equal(cluster.asideAt(home), undefined);
  cluster.condition(victim).trafficBytes = 0;
  await cluster.until(() => cluster.asideAt(home) === victim);
});

test('a machine that is set aside runs the homes when the other nodes die', async t => {
  await using cluster = new Machines(settings);
  await cluster.start(t);
  cluster.condition('a').freeBytes = 5e8;
  await cluster.until(() => cluster.asideAt('a') && cluster.status.nodes[0].role === 'door');
  for (const name of 'bc') await cluster.kill(name);
  for (const id of ['ant', 'bee', 'cat', 'dog']) await cluster.connect('a', id);
});

test('a node whose disk has ended its term gets a home again when it returns', async t => {
  const { run } = HomeTerm.prototype;
  let isFailing = false;
  const failAtEnd: typeof run = async function (this: HomeTerm, ...args) {
    await run.apply(this, args);
    if (isFailing) throw new Error('EIO');
  };
  t.mock.method(HomeTerm.prototype, 'run', failAtEnd);
  await using cluster = await TestCluster.start('homes = 3\nrebalanceSeconds = 1');
  const holders = () => new Set(cluster.status.homes?.flatMap(({ node }) => node ?? []));
  await cluster.until(() => holders().size === 3);
  const [victim] = cluster.doors;
  isFailing = true;
  cluster.condition(victim).diskError = 'EIO';
  await cluster.until(
    () => /last term/.test(`${cluster.status.problems}`) && !holders().has(victim),
  );
  match(stopObstacles(cluster.status).join(), /last term/);
  isFailing = false;
  cluster.condition(victim).mend();
  await cluster.until(() => holders().has(victim));
});

test('a machine starts its log server again when the others have no quorum without it', async t => {
  await using cluster = new Machines(settings);
  await cluster.start(t);
  const {
    home,
    doors: [victim, other],
  } = cluster;
  cluster.condition(victim).diskError = 'EACCES';
  await cluster.until(() => cluster.pausing.has(victim));
  await cluster.pass(20_000);
  ok(cluster.pausing.has(victim));
  const alarm = cluster.status.alarms!.find(({ code }) => code === 'log-server-down');
  equal(alarm?.facts?.sickNode, victim);
  cluster.logs.stop(other);
  await cluster.pass(9_000);
  equal(cluster.pausing.size, 0);
  await cluster.connect(home, 'device', { isStored: true });
});

for (const [fault, fields, isReplaced] of [
  ['a starved node', { timerLagMs: 400 }, true],
  ['a node with a full disk', { freeBytes: 5e8 }, false],
] as const) {
  test(`${fault} ${isReplaced ? 'loses' : 'keeps'} a home whose handover takes long`, async t => {
    await using cluster = new Machines(settings);
    await cluster.start(t);
    const victim = cluster.status.homes![1].node!;
    const { release } = HomeLease.prototype;
    const errors: (string | undefined)[] = [];
    const slowly = async function (this: HomeLease): Promise<void> {
      await sleep(cluster.clock, 5_000);
      errors.push(this.error?.message);
      return release.call(this);
    };
    t.mock.method(HomeLease.prototype, 'release', slowly, { times: 1 });
    Object.assign(cluster.condition(victim), fields);
    await cluster.until(() => errors.length > 0);
    deepEqual(errors, [isReplaced ? 'this node is too slow to hand the home over' : undefined]);
  });
}
