/**
 * Seeded simulations of a pair of brokers whose database fails over to lagging replicas. The active
 * broker appends numbers to a file, and each new term reads that file back.
 */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { sleep } from '@godwit/runtime';
import { SeededRandom, VirtualClock } from '@godwit/testkit';
import { repeats } from '@godwit/testkit/internal';
import { DataDirectory } from '../data-directory.ts';
import { SimulatedDisk } from '../disk/simulated-disk.ts';
import { MemoryDatabase } from '../testing/memory-database.ts';
import { DatabaseConnection } from './database-connection.ts';
import type { DatabaseTerm } from './database-term.ts';
import { noHead, parseHead } from './head.ts';
import { Standby } from './standby.ts';

const file = 'ledger-00000001.log';

class Pair {
  readonly clock = new VirtualClock();
  readonly database = new MemoryDatabase(this.clock);
  readonly random: SeededRandom;
  readonly brokers: ReturnType<Pair['start']>[];
  /** The acknowledged numbers, each with its broker. */
  readonly acknowledged = new Map<number, string>();
  readonly terms: { name: string; term: DatabaseTerm }[] = [];
  /** The brokers that have reported a loss, and those whose numbers a later term has missed. */
  readonly reported = new Set<string>();
  readonly robbed = new Set<string>();
  readonly violations = this.database.violations;
  #next = 0;

  constructor(seed: number) {
    this.random = new SeededRandom(seed);
    this.brokers = ['a', 'b'].map(name => this.start(name));
  }

  get active() {
    return this.brokers.find(({ name }) => name === this.terms.at(-1)!.name)!;
  }

  start(name: string) {
    const { clock, random } = this;
    const hasProxy = random.chance(0.3);
    const route = { downUntilMs: 0, isSilent: false, hasProxy, delayMs: () => random.int(1, 20) };
    const connect = () => this.database.connect(route);
    const database = new DatabaseConnection({ clock, acceptsLoss: false, connect });
    const cache = {
      hasCopy: true,
      open: async () => ({ head: noHead, isOwn: false }),
      newCopy: async () => new SimulatedDisk({ random, clock }),
      keepCopy: async () => null,
      remember: async () => {},
    };
    const partner: boolean[] = [];
    const standby = new Standby({
      database,
      cache: cache as never,
      aloneMsMax: 60_000,
      onFault() {},
      onLoss: () => this.reported.add(name),
      onStandby: isThere => partner.push(isThere),
    });
    const run = async (): Promise<void> => {
      for (; ; await sleep(clock, 1_000)) {
        const term = await standby.takeOver(new AbortController().signal);
        await this.#serve(name, term).catch(error => term.isOver || this.violations.push(error));
        await term.close();
      }
    };
    run().catch(error => this.violations.push(error));
    return { name, route, database, partner };
  }

  async #serve(name: string, term: DatabaseTerm): Promise<void> {
    const { disk } = term;
    if (this.terms.some(earlier => earlier.term.disk.isCurrent()))
      this.violations.push('two brokers serve at once');
    this.terms.push({ name, term });
    await DataDirectory.open(disk);
    const ledger = await disk.open(file, !(await disk.list()).includes(file));
    const stored = new Uint32Array((await ledger.size()) / 4);
    await ledger.read(new Uint8Array(stored.buffer), 0);
    if (stored.some((number, at) => number <= stored[at - 1]))
      this.violations.push('a number is repeated');
    for (const [number, owner] of this.acknowledged) {
      if (stored.includes(number)) continue;
      this.robbed.add(owner);
      this.acknowledged.delete(number);
    }
    for (let at = stored.byteLength; ; at += 4) {
      const number = ++this.#next;
      await ledger.write(new Uint8Array(Uint32Array.of(number).buffer), at);
      await ledger.datasync();
      if (this.terms.at(-1)!.term !== term) this.violations.push('a replaced broker acknowledges');
      this.acknowledged.set(number, name);
      await sleep(this.clock, this.random.int(0, 800));
    }
  }

  /** @param lateMs how much later than the standby the active broker reaches the new primary */
  async failOver(lagMs: number, downMs: number, lateMs: number): Promise<void> {
    const { clock, random, active } = this;
    this.database.failOver(lagMs);
    for (const { route } of this.brokers) {
      route.downUntilMs = clock.monotonicMs() + downMs + (route === active.route ? lateMs : 0);
      route.isSilent = random.chance(0.5);
    }
    await clock.advance(downMs + lateMs);
    await this.serveAgain();
  }

  async serveAgain(): Promise<void> {
    const after = this.#next + 3;
    ok(await this.clock.advanceUntil(() => this.acknowledged.has(after), 60_000), 'no service');
  }

  /** Cuts the active broker off for good, so that the other one reads all that is stored. */
  async end(): Promise<void> {
    this.active.route.downUntilMs = Number.POSITIVE_INFINITY;
    const { length } = this.terms;
    ok(await this.clock.advanceUntil(() => this.terms.length > length, 60_000), 'no takeover');
    await this.serveAgain();
    deepEqual(this.violations, []);
  }
}

async function runningPair(seed: number): Promise<Pair> {
  const pair = new Pair(seed);
  await pair.clock.advance(12_000);
  return pair;
}

/** The last two seeds have failed once. */
const seeds = [...Array.from({ length: repeats(8, 200) }, (_, at) => at + 1), 253, 718];

test('failovers lose nothing while the active broker reconnects in time', async () => {
  for (const seed of seeds) {
    const pair = await runningPair(seed);
    const { random, active } = pair;
    for (const _ of [1, 2, 3, 4]) {
      const downMs = random.pick([0, 1_000, 7_000, 20_000]);
      await pair.failOver(random.int(0, 4_000), downMs, random.int(0, 2_000));
      // The next replica may lag so far that it lacks the repeated commits too.
      await pair.clock.advance(random.int(0, 3_000));
    }
    await pair.end();
    const dataIds = new Set(pair.terms.map(({ term }) => term.dataId));
    deepEqual([[...pair.robbed], [...pair.reported], dataIds.size], [[], [], 1], `seed ${seed}`);
    ok(active.database.repeatedCommits > 0, `seed ${seed}`);
  }
});

test('a standby that races the repeated commits wins wholly or not at all', async () => {
  const winners = new Set<string>();
  for (const seed of seeds) {
    const pair = await runningPair(seed);
    const { random, active } = pair;
    // The active broker arrives about when the standby's patience ends.
    await pair.failOver(random.int(100, 4_000), random.int(0, 7_000), random.int(4_500, 11_000));
    await pair.clock.advance(8_000);
    winners.add(pair.active === active ? 'active' : 'standby');
    await pair.end();
    for (const name of pair.robbed) ok(pair.reported.has(name), `seed ${seed}: a silent loss`);
  }
  equal(winners.size, 2);
});

test('commits that were repeated after a long outage can be repeated once more', async () => {
  const pair = await runningPair(1);
  await pair.failOver(3_000, 20_000, 0);
  await pair.failOver(15_000, 0, 0);
  await pair.end();
  deepEqual([pair.robbed.size, pair.reported.size], [0, 0]);
});

test('a standby waits longer after a failover, until it has seen the active broker write', async () => {
  const pair = await runningPair(1);
  const { clock, active } = pair;
  pair.database.failOver(0);
  for (const { route } of pair.brokers)
    route.downUntilMs = clock.monotonicMs() + (route === active.route ? 7_500 : 1_000);
  await clock.advance(15_000);
  equal(pair.active, active);
  active.route.downUntilMs = Number.POSITIVE_INFINITY;
  ok(await clock.advanceUntil(() => pair.active !== active, 6_500));
});

test('a standby notices the loss of records that it has read after its last head', async () => {
  for (let waitMs = 0; waitMs < 4_000; waitMs += 200) {
    const pair = await runningPair(1);
    const { clock, active, database } = pair;
    const { route } = pair.brokers.find(one => one !== active)!;
    route.delayMs = () => 150;
    await clock.advance(2_000 + waitMs);
    active.route.downUntilMs = Number.POSITIVE_INFINITY;
    await clock.advance(600);
    database.failOver(1_800);
    route.delayMs = () => 1;
    await pair.end();
    // A claim with a cache that is ahead fails, and leaves the commits of a term that never served.
    const writers = new Set(database.states.slice(1).map(({ head }) => parseHead(head).writer));
    equal(writers.size, pair.terms.length, `after ${waitMs} ms`);
  }
});

test('a dump that is restored under a running broker is served and reported', async () => {
  const pair = await runningPair(1);
  pair.database.states.length -= 10;
  ok(await pair.clock.advanceUntil(() => pair.terms.length === 2, 5_000), 'a needless wait');
  await pair.clock.advance(10_000);
  await pair.end();
  deepEqual([pair.robbed.size, pair.reported.size], [1, 2]);
  for (const { database } of pair.brokers) equal(database.repeatedCommits, 0);
});

test('a replica that lags by more than the kept commits is reported', async () => {
  const pair = await runningPair(1);
  await pair.clock.advance(5_000);
  await pair.failOver(12_000, 0, 0);
  await pair.end();
  deepEqual([pair.robbed.size, pair.reported.size], [1, 2]);
});

test('an empty replica gets no commits, and is not served', async () => {
  const pair = new Pair(1);
  await pair.clock.advance(6_000);
  pair.database.failOver(7_000);
  await pair.clock.advance(20_000);
  deepEqual([pair.database.states.length, pair.terms.length], [1, 1]);
});

test('each broker of a pair notices that the other one is gone', async () => {
  const pair = await runningPair(1);
  const first = pair.active;
  await pair.end();
  await pair.clock.advance(6_000);
  deepEqual([first.partner, pair.active.partner], [[true], [false]]);
  first.route.downUntilMs = 0;
  await pair.clock.advance(6_000);
  first.route.downUntilMs = Number.POSITIVE_INFINITY;
  await pair.clock.advance(7_000);
  deepEqual(pair.active.partner, [false, true, false]);
});

test('a broker misses its standby also in its next term, but not after a handover', async () => {
  const pair = await runningPair(1);
  const first = pair.active;
  const second = pair.brokers.find(one => one !== first)!;
  await Promise.all([pair.terms[0].term.close(), pair.clock.advance(500)]);
  first.route.downUntilMs = Number.POSITIVE_INFINITY;
  await pair.clock.advance(10_000);
  deepEqual([pair.active, second.partner], [second, []]);

  const other = await runningPair(1);
  for (const { route } of other.brokers)
    route.downUntilMs = route === other.active.route ? 20_000 : Number.POSITIVE_INFINITY;
  await other.clock.advance(20_000);
  deepEqual([other.terms.length, other.active.partner], [2, [true, false]]);
});
