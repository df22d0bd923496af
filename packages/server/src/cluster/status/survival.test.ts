/**
 * Whenever the status says that a death is survived, it is. Each seed is a random history of real
 * nodes that are added, replaced, renamed and killed. `SURVIVAL_SEEDS` sets how many are tried.
 */
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@godwit/testkit';
import { TestCluster } from '../../testing/test-cluster.ts';
import { silentMs } from '../membership/peers.ts';

const mib = 1024 ** 2;
const rounds = 4;
/** What the status says of a death that it does not promise to survive. */
const noPromise = /stops|no node is ready|not known/;

class History {
  /** The deaths that the status has promised to survive, and those that it has warned of. */
  promised = 0;
  warned = 0;
  readonly #cluster: TestCluster;
  readonly #random: SeededRandom;
  /** The nodes that would run out of heap as a home. */
  readonly #small = new Set<string>();
  #made = 0;
  #published = 0;

  constructor(cluster: TestCluster, seed: number) {
    this.#cluster = cluster;
    this.#random = new SeededRandom(seed);
  }

  async run(): Promise<void> {
    const cluster = this.#cluster;
    for (let count = 0; count < 3; count += 1) await this.#addNode(false);
    await cluster.healthy();
    (await cluster.connect(cluster.home, 'reader', { isStored: true, filter: 't' })).destroy();
    await this.#publish();
    for (let round = 0; round < rounds; round += 1) {
      await this.#changeNodes();
      this.#changeServers();
      // Repairs may not have begun, be under way, or be over.
      await cluster.pass(this.#random.pick([100, 500, 1_500, 4_000]));
      await this.#killOne();
    }
    const reader = await cluster.connect(cluster.names[0], 'reader', { isStored: true });
    await cluster.until(() => new Set(reader.received).size === this.#published);
  }

  async #changeNodes(): Promise<void> {
    const cluster = this.#cluster;
    const { doors } = cluster;
    const isReplaced = doors.length > 0 && this.#random.chance(0.4);
    if (isReplaced) await cluster.kill(this.#random.pick(doors));
    if (isReplaced || doors.length < 2) await this.#addNode(this.#random.chance(0.6));
    // The status notices a dead node within this time.
    await cluster.pass(silentMs + 100);
  }

  #changeServers(): void {
    const { logs } = this.#cluster;
    const random = this.#random;
    const stopped = logs.servers.find(({ error }) => error !== null);
    if (stopped === undefined && logs.lostRecords === 0) {
      logs.damage(random.pick(logs.servers).name, () => random.chance(0.3));
    } else if (stopped !== undefined && random.chance(0.8)) {
      logs.start(stopped.name, random.chance(0.7) ? this.#newName() : stopped.name);
    }
  }

  /** Kills a node or a log server whose death the status promises to survive. */
  async #killOne(): Promise<void> {
    const cluster = this.#cluster;
    const { nodes, servers, problems } = cluster.status;
    const living = [...nodes, ...servers].filter(({ ifItDies }) => ifItDies !== null);
    const safe = living.filter(({ ifItDies }) => !noPromise.test(ifItDies!));
    ok(safe.length === living.length || problems.length > 0, 'a risk is not listed as a problem');
    this.warned += living.length - safe.length;
    // The death of a door proves little.
    const telling = safe.filter(one => 'url' in one || one.role === 'home');
    if (telling.length === 0) return;
    const victim = this.#random.pick(telling);
    if ('url' in victim) cluster.logs.stop(victim.name);
    else await cluster.kill(victim.name);
    this.promised += 1;
    await this.#publish();
    const running = cluster.status.homes?.map(({ node }) => node) ?? [cluster.home];
    ok(!running.some(node => this.#small.has(node!)), `a small node took over from ${victim.name}`);
  }

  async #publish(): Promise<void> {
    const cluster = this.#cluster;
    await cluster.until(() => {
      const { home, homes = [] } = cluster.status;
      return [home, ...homes.map(({ node }) => node)].every(node => cluster.names.includes(node!));
    });
    const writer = await cluster.connect(cluster.home, 'writer');
    writer.publish('t', `${this.#published}`);
    await cluster.until(() => writer.acknowledged > 0 || writer.isClosed);
    equal(writer.acknowledged, 1);
    this.#published += 1;
  }

  async #addNode(isSmall: boolean): Promise<void> {
    const name = this.#newName();
    if (isSmall) this.#small.add(name);
    const used = { heapBytes: 200 * mib, residentBytes: 300 * mib };
    const limit = { heapBytes: (isSmall ? 90 : 4096) * mib, residentBytes: 8192 * mib };
    await this.#cluster.add(name, { readMemory: () => ({ used, limit }) });
  }

  #newName(): string {
    this.#made += 1;
    return `machine-${this.#made}`;
  }
}

test('whenever the status says that one death is survived, it is', async t => {
  const total = { promised: 0, warned: 0 };
  for (let seed = 1; seed <= Number(process.env.SURVIVAL_SEEDS ?? 2); seed += 1) {
    await using cluster = new TestCluster(seed % 2 === 0 ? 'homes = 2' : '');
    const history = new History(cluster, seed);
    await history.run().catch(cause => {
      throw new Error(`seed ${seed}`, { cause });
    });
    total.promised += history.promised;
    total.warned += history.warned;
  }
  t.diagnostic(JSON.stringify(total));
  ok(total.promised > 0 && total.warned > 0);
});
