/** A queue keeps to its written settings, and no job or worker stops the others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType, type UserProperty } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import { type DurableWorld, durableWorld } from '../../testing/durable-world.ts';
import { answer, asked, fedAt } from '../../testing/feed-clients.ts';
import { numbers } from '../../testing/mesh-clients.ts';
import type { QueueOptions } from '../stream-options.ts';

/** What a worker does with a job. A number is the seconds after which it succeeds. */
type Act = number | 'refuses' | 'never answers' | 'crashes' | 'disconnects';
interface Kind {
  readonly concurrency?: number;
  readonly receiveMaximum?: number;
}

/** A queue whose workers ping each second, and connect again when their connection ends. */
class Workshop {
  readonly runs: string[] = [];
  readonly world: DurableWorld;
  second = 0;
  readonly #turns: (() => Promise<void>)[] = [];

  constructor(world: DurableWorld) {
    this.world = world;
  }

  static async start(queue: Partial<QueueOptions>): Promise<Workshop> {
    const queues = [{ name: 'jobs', filter: 'jobs/#', ...queue }];
    return new Workshop(await durableWorld({ queues }, true));
  }

  get info() {
    return this.world.broker.queues.list()[0];
  }

  add(jobs: string[]): void {
    for (const text of jobs) this.world.broker.publish('jobs/a', text, { qos: 1 });
  }

  async hire({ concurrency, receiveMaximum }: Kind, actOf: (job: string) => Act): Promise<void> {
    const { world } = this;
    const clientId = `worker${this.#turns.length}`;
    const properties: UserProperty[] = concurrency ? [['queue-concurrency', `${concurrency}`]] : [];
    let client: RawClient;
    const connect = async (): Promise<void> => {
      client = await world.connected({ clientId, keepAlive: 0, properties: { receiveMaximum } });
      await asked(client, '$queue/jobs', { properties });
    };
    await connect();
    this.#turns.push(async () => {
      if (client.isClosed) await connect();
      client.send({ type: PacketType.pingreq });
      for (let jobs = await fedAt(client); jobs.length > 0; jobs = await fedAt(client)) {
        if (concurrency) this.runs.push(...jobs.map(({ text }) => text));
        for (const job of jobs) {
          if (!concurrency) this.runs.push(job.text);
          const act = actOf(job.text);
          if (act === 'crashes') return client.stream.destroy();
          if (act === 'disconnects')
            return client.send({ type: PacketType.disconnect, reasonCode: 0 });
          if (act === 'refuses') answer(client, job, 0x80);
          else if (act === 0) answer(client, job);
          else if (act !== 'never answers')
            world.clock.after(act * 1000, () => answer(client, job));
        }
      }
    });
  }

  /** Works for this long, or until no job waits. */
  async work(seconds: number): Promise<void> {
    await this.world.settle();
    for (let left = seconds; left > 0 && this.info.waitingMessages > 0; left -= 1) {
      for (const turn of this.#turns) await turn();
      await this.world.clock.advance(1000);
      this.second += 1;
    }
  }
}

const kinds: Record<string, Kind> = {
  'get jobs ahead': {},
  'have a Receive Maximum of 1': { receiveMaximum: 1 },
  'run one job': { concurrency: 1 },
  'run four jobs': { concurrency: 4 },
};
for (const [name, kind] of Object.entries(kinds)) {
  for (const act of ['refuses', 'never answers', 'crashes', 'disconnects'] as const) {
    test(`no job runs more often than attemptsMax if workers ${name} and each ${act}`, async () => {
      for (const attemptsMax of [1, 2]) {
        const shop = await Workshop.start({ attemptsMax, ackSeconds: 2, workSecondsMax: 2 });
        for (const _ of numbers(2)) await shop.hire(kind, () => act);
        shop.add(numbers(6));
        await shop.work(100);
        const runsOf = (job: string): number => shop.runs.filter(one => one === job).length;
        assert.equal(Math.max(...numbers(6).map(runsOf)), attemptsMax);
        assert.equal(shop.info.deadLetters, 6);
      }
    });
  }

  for (const count of [1, 3]) {
    test(`a job that is never answered stops no other, if ${count} workers ${name}`, async () => {
      const shop = await Workshop.start({ ackSeconds: 2, workSecondsMax: 2, inflightMax: 1 });
      for (const _ of numbers(count))
        await shop.hire(kind, job => (job === 'bad' ? 'never answers' : 0));
      shop.add(['bad']);
      await shop.work(12);
      shop.add(numbers(10));
      await shop.work(8);
      assert.equal(shop.info.counts.done, 10);
      await shop.work(60);
      assert.deepEqual([shop.info.deadLetters, shop.info.waitingMessages], [1, 0]);
    });
  }
}

for (const [queue, seconds] of [
  [{ ackSeconds: 5 }, 5],
  [{ ackSeconds: 5, workSecondsMax: 20 }, 20],
  [{ workSecondsMax: 70 }, 70],
  [{ ackSeconds: 20, workSecondsMax: 5 }, 20],
] as const) {
  test(`a handler that hangs loses its job after ${seconds} s with ${JSON.stringify(queue)}`, async () => {
    const shop = await Workshop.start({ ...queue, attemptsMax: 1 });
    await shop.hire({ concurrency: 1 }, () => 'never answers');
    shop.add(['0']);
    await shop.work(100);
    assert.equal(shop.second, seconds);
  });
}

test('a worker with a Receive Maximum of 1 finishes jobs that take far beyond ackSeconds', async () => {
  const shop = await Workshop.start({ ackSeconds: 2 });
  await shop.hire({ receiveMaximum: 1 }, () => 30);
  shop.add(numbers(2));
  await shop.work(70);
  assert.deepEqual([shop.runs, shop.info.counts.done], [numbers(2), 2]);
});

for (const broken of [1, 2]) {
  test(`retries wait for a busy worker beside ${broken} that fail every job`, async () => {
    const shop = await Workshop.start({ attemptsMax: broken + 1 });
    for (const _ of numbers(2)) await shop.hire({ concurrency: 1 }, () => 25);
    for (const _ of numbers(broken)) await shop.hire({ concurrency: 1 }, () => 'refuses');
    shop.add(numbers(6));
    await shop.work(100);
    assert.equal(shop.info.counts.done, 6);
  });
}

test('a failed job returns to its own idle worker while the other worker is busy', async () => {
  const shop = await Workshop.start({});
  await shop.hire({ concurrency: 1 }, () => 40);
  let runs = 0;
  await shop.hire({ concurrency: 1 }, () => (++runs === 1 ? 'refuses' : 0));
  shop.add(numbers(2));
  await shop.work(3);
  assert.deepEqual([runs, shop.info.counts.done], [2, 1]);
});

for (const [queue, busy, failures] of [
  [{}, 1, 4],
  [{}, 3, 2],
  [{ attemptsMax: 2 }, 1, 1],
] as const) {
  test(`attempt ${failures + 1} waits a minute at most for ${busy} busy workers`, async () => {
    const shop = await Workshop.start(queue);
    for (const _ of numbers(busy)) await shop.hire({ concurrency: 1 }, () => 600);
    let runs = 0;
    await shop.hire({ concurrency: 1 }, () => (++runs <= failures ? 'refuses' : 0));
    shop.add(numbers(busy + 1));
    await shop.work(55);
    assert.equal(runs, failures);
    await shop.work(30);
    assert.equal(shop.info.counts.done, 1);
  });
}

test('a worker that fails every job gets few of them, while the others keep their pace', async () => {
  const shop = await Workshop.start({ attemptsMax: 1 });
  await shop.hire({ concurrency: 4 }, () => 1);
  await shop.hire({ concurrency: 1 }, () => 'refuses');
  shop.add(numbers(200));
  await shop.work(50);
  assert.deepEqual([shop.info.waitingMessages, shop.info.deadLetters], [0, 10]);
});

for (const [attemptsMax, dead] of [
  [1, 100],
  [2, 9],
  [3, 0],
]) {
  test(`an outage of five minutes costs ${dead} of 100 jobs with attemptsMax = ${attemptsMax}`, async () => {
    const shop = await Workshop.start({ attemptsMax });
    await shop.hire({ concurrency: 1 }, () => (shop.second < 300 ? 'refuses' : 0));
    shop.add(numbers(100));
    await shop.work(300);
    assert.equal(shop.info.isFailing, dead < 100);
    await shop.work(61);
    assert.deepEqual([shop.info.deadLetters, shop.info.counts.done], [dead, 100 - dead]);
  });
}

for (const [before, after] of [
  [20, 0],
  [200, 0],
  [0, 20],
  [5, 20],
]) {
  test(`good jobs run within seconds between ${before} and ${after} bad ones`, async () => {
    const shop = await Workshop.start({ attemptsMax: 3 });
    const bad = (count: number): string[] => new Array(count).fill('bad');
    shop.add([...bad(before), ...numbers(5), ...bad(after)]);
    await shop.hire({ concurrency: 1 }, job => (job === 'bad' ? 'refuses' : 0));
    await shop.work(20);
    assert.equal(shop.info.counts.done, 5);
  });
}

for (const attemptsMax of [1, 3]) {
  test(`600 bad jobs hold up no good one with attemptsMax = ${attemptsMax}`, async () => {
    const shop = await Workshop.start({ attemptsMax });
    for (const _ of numbers(2)) await shop.hire({}, job => (job === 'bad' ? 'refuses' : 0));
    shop.add([...new Array(600).fill('bad'), ...numbers(5)]);
    await shop.work(3);
    assert.equal(shop.info.counts.done, 5);
  });
}

test('a written attemptsMax lasts through a minute in which two of three jobs fail', async () => {
  const shop = await Workshop.start({ attemptsMax: 4 });
  await shop.hire({}, job => (shop.second < 60 && Number(job) % 3 !== 0 ? 'refuses' : 0));
  for (let job = 0; job < 180; job += 3) {
    shop.add([`${job}`, `${job + 1}`, `${job + 2}`]);
    await shop.work(1);
  }
  await shop.work(120);
  assert.equal(shop.info.counts.done, 180);
});

test('a queue reports that none of its workers answers, until one does', async () => {
  const shop = await Workshop.start({ ackSeconds: 2 });
  await shop.hire({}, job => (job === 'good' ? 0 : 'never answers'));
  shop.add(['bad']);
  await shop.work(3);
  assert.equal(shop.info.isStalled, true);
  await shop.hire({}, () => 0);
  assert.equal(shop.info.isStalled, false);
});

test('a job that is deleted while it hangs gives its slot back after its time', async () => {
  const shop = await Workshop.start({ ackSeconds: 5, inflightMax: 1 });
  await shop.hire({}, job => (job === 'bad' ? 'never answers' : 0));
  shop.add(['bad', 'good']);
  await shop.work(1);
  await shop.world.broker.queues.purge('jobs', 1);
  await shop.work(3);
  assert.deepEqual(shop.runs, ['bad']);
  await shop.work(4);
  assert.deepEqual(shop.runs, ['bad', 'good']);
});

test('an expired job is not listed, however far back it waits', async () => {
  const shop = await Workshop.start({});
  const { world } = shop;
  for (const _ of numbers(2)) {
    shop.add(numbers(150));
    world.broker.publish('jobs/a', 'soon', { qos: 1, properties: { messageExpiryInterval: 2 } });
  }
  await shop.work(3);
  const listing = world.broker.queues.jobs('jobs', { limit: 1000 });
  const [{ items }] = await Promise.all([listing, world.settle()]);
  assert.deepEqual([items.length, shop.info.deadLetters], [300, 1]);
});

test('a job that comes later and expires behind a waiting one becomes a dead letter', async () => {
  const shop = await Workshop.start({});
  shop.add(['first']);
  await shop.work(1);
  shop.world.broker.publish('jobs/a', 'soon', { qos: 1, properties: { messageExpiryInterval: 2 } });
  await shop.work(4);
  assert.deepEqual([shop.info.waitingMessages, shop.info.deadLetters], [1, 1]);
});

test('a frozen worker uses up no last attempt while another worker is healthy', async () => {
  const shop = await Workshop.start({ ackSeconds: 2, inflightMax: 1, attemptsMax: 1 });
  await shop.hire({}, () => 'never answers');
  await shop.hire({}, () => 1);
  shop.add(numbers(13));
  await shop.work(30);
  assert.equal(shop.info.counts.done, 12);
});

test('the jobs that were sent ahead pause for a second after their worker has left in order', async () => {
  const { world } = await Workshop.start({});
  const leaving = await world.connected();
  await asked(leaving, '$queue/jobs');
  for (const text of numbers(3)) world.broker.publish('jobs/a', text, { qos: 1 });
  await world.settle();
  assert.equal((await fedAt(leaving)).length, 3);
  leaving.send({ type: PacketType.disconnect, reasonCode: 0 });
  const other = await world.connected();
  await asked(other, '$queue/jobs');
  const isAheadAt = async (): Promise<boolean> =>
    (await fedAt(other)).some(({ text }) => text !== '0');
  await world.clock.advance(900);
  assert.equal(await isAheadAt(), false);
  await world.clock.advance(200);
  assert.equal(await isAheadAt(), true);
});
