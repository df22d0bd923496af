/**
 * Kills a broker again and again, at random moments of its life and also while it starts, under
 * the load of all strands, and has everything that is owed checked every few cycles.
 * In between, it sets the broker's calendar and restarts it in order.
 */
import { type Clock, sleep } from '@godwit/runtime';
import { SeededRandom } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { ExpiryStrand } from './expiry.ts';
import { Faults } from './faults.ts';
import { runFieldDevice } from './field-device.ts';
import { type Ledger, lost } from './ledger.ts';
import { RetainedStrand } from './retained.ts';
import type { Strand, StrandContext } from './strand.ts';
import { Traffic } from './traffic.ts';
import type { Life, Victim } from './victim.ts';
import { WillStrand } from './wills.ts';

export interface CrashOptions {
  readonly victim: Victim;
  readonly clock: Clock;
  readonly seed: number;
  readonly cycles: number;
  /** Counts faults and continues instead of stopping. */
  readonly countOnly?: boolean;
  /** Several homes promise no order within a shared group, and a message needs time between them. */
  readonly hasHomes?: boolean;
  readonly say?: (line: string) => void;
}

export interface CrashResult {
  readonly faults: Faults;
  /** Publications that were acknowledged, and messages that came to subscribers. */
  readonly acknowledged: number;
  readonly delivered: number;
  /** QoS 1 messages that came more than once. */
  readonly repeated: number;
  /** Acknowledged messages that did not reach a subscriber entitled to them. */
  readonly lost: number;
  /** Lost messages that were acknowledged at level `memory`. */
  readonly lostVolatile: number;
  readonly isSound: boolean;
  /** Kills before the broker listened. */
  readonly early: number;
}

const settleEvery = 10;
/** The cycle, out of every `settleEvery`, that begins with orderly restarts. */
const restartCycle = 5;
/** The field device visits once in this many cycles. */
const deviceEvery = 50;
const dayMs = 86_400_000;
const earlyChance = 0.2;
const earlyMs = [50, 700] as const;
const lifeMs = [30, 1_200] as const;

export async function crashRun(options: CrashOptions): Promise<CrashResult> {
  const { victim, clock, seed, cycles, countOnly = false, say = () => {} } = options;
  await using fixture = new Fixture();
  fixture.own(victim);
  const faults = new Faults();
  const random = new SeededRandom(seed);
  const context: StrandContext = { clock, random, faults, hasHomes: options.hasHomes };
  const traffic = new Traffic(context);
  const others = [RetainedStrand, WillStrand, ExpiryStrand].map(Kind => new Kind(context));
  const strands: Strand[] = [traffic, ...others];
  for (const strand of strands) fixture.own(strand);
  let early = 0;
  let isWanted = false;
  const begin = (): Life => {
    isWanted = false;
    const life = victim.start();
    void life.ended.then(error => {
      if (!isWanted) faults.add('the broker ended by itself', error.message);
    });
    return life;
  };
  const settle = async (life: Life): Promise<void> => {
    if (!(await listen(life, strands, faults))) return;
    await Promise.all(strands.map(strand => strand.settle()));
    const { acknowledged } = traffic.ledger;
    say(`cycle ${faults.cycle}: ${acknowledged} acknowledged, ${faults.total} faults`);
  };
  let deviceCycle = 0;
  const visit = async (life: Life): Promise<void> => {
    deviceCycle += deviceEvery;
    await runFieldDevice(life, clock).catch(error => faults.add('the device failed', `${error}`));
  };
  const restart = async (calendarErrorMs: number): Promise<void> => {
    const life = begin();
    if (await listen(life, strands, faults)) await victim.setCalendar?.(calendarErrorMs);
    await sleep(clock, random.int(...lifeMs));
    isWanted = true;
    await stop(life, strands);
  };
  for (faults.cycle = 1; faults.cycle <= cycles; faults.cycle += 1) {
    if (faults.cycle % settleEvery === restartCycle) {
      for (const sign of [1, -1]) await restart(sign * random.int(1, 400) * dayMs);
    }
    const life = begin();
    if (random.chance(earlyChance)) {
      early += 1;
      await sleep(clock, random.int(...earlyMs));
    } else if (await listen(life, strands, faults)) {
      await sleep(clock, random.int(...lifeMs));
      if (faults.cycle % settleEvery === 0) {
        await Promise.all(strands.map(strand => strand.settle()));
        if (faults.cycle >= deviceCycle) await visit(life);
        for (const strand of strands) strand.up(await life.listening);
        await sleep(clock, random.int(...lifeMs));
      }
    }
    isWanted = true;
    await life.kill();
    for (const strand of strands) strand.down();
    if (faults.total > 0 && !countOnly) break;
    if (faults.cycle % 100 === 0) say(`${faults.cycle} of ${cycles} cycles are done`);
  }
  const life = begin();
  await settle(life);
  for (const strand of strands) strand.close();
  isWanted = true;
  await life.stop();
  return resultOf(traffic.ledger, early);
}

function resultOf(ledger: Ledger, early: number): CrashResult {
  const { faults, acknowledged, delivered, repeated, lostVolatile } = ledger;
  return {
    ...{ faults, acknowledged, delivered, repeated, lostVolatile, early },
    lost: faults.count(lost),
    isSound: faults.total === 0,
  };
}

async function stop(life: Life, strands: readonly Strand[]): Promise<void> {
  for (const strand of strands) strand.stopping?.();
  await life.stop();
  for (const strand of strands) strand.down();
}

async function listen(life: Life, strands: readonly Strand[], faults: Faults): Promise<boolean> {
  try {
    const port = await life.listening;
    for (const strand of strands) strand.up(port);
    return true;
  } catch (error) {
    faults.add('the broker did not start', (error as Error).message);
    return false;
  }
}
