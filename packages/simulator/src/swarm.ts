/**
 * Each seed draws which features and kinds of fault are on, and how often each action happens.
 * Leaving some out lets the rest go deeper (swarm testing: Groce and others, 2012).
 */

import { SeededRandom } from '@godwit/testkit';
import { alarms } from './features/alarms.ts';
import { flows } from './features/flows.ts';
import { FullQueues, overflows, pauses } from './features/full-queues.ts';
import { Hooks } from './features/hooks.ts';
import { House } from './features/house.ts';
import { Meters } from './features/meters.ts';
import { Order } from './features/order.ts';
import { presence } from './features/presence.ts';
import { Queues } from './features/queues.ts';
import { Rights } from './features/rights.ts';
import { SlowReaders } from './features/slow-readers.ts';
import { Streams } from './features/streams.ts';
import { subscribers } from './features/subscribers.ts';
import { takeovers } from './features/takeovers.ts';
import { autosave, knobs, tuning } from './features/tuning.ts';
import { delays, mountPoints, rewrites, schemas, stamps } from './features/ways-in.ts';
import { Workers } from './features/workers.ts';
import { Plant } from './plant/plant.ts';
import type { Action, Feature } from './world/feature.ts';
import type { World } from './world/world.ts';

/** The features, in the order in which they finish. Sessions, wills and retained messages are always on. */
const features: Readonly<Record<string, (plant: Plant) => Feature>> = {
  delays,
  rewrites,
  'mount-points': mountPoints,
  stamps,
  schemas,
  rights: plant => new Rights(plant),
  hooks: plant => new Hooks(plant),
  subscribers,
  queues: plant => new Queues(plant),
  flows,
  streams: plant => new Streams(plant),
  presence,
  takeovers,
  alarms,
  order: plant => new Order(plant),
  'slow-readers': plant => new SlowReaders(plant),
  tuning,
  knobs,
  autosave,
  workers: plant => new Workers(plant),
  meters: plant => new Meters(plant),
  house: plant => new House(plant),
  'full-queues': plant => new FullQueues(plant),
  overflows,
  pauses,
};

/** The faults that end a broker's process or fill its disk. */
const harshFaults: readonly string[] = ['crashes', 'disk-faults', 'restarts'];
/** The faults of a broker that has no other features. */
export const plainFaults: readonly string[] = [...harshFaults, 'calendar'];
export const allSwitches: readonly string[] = [
  ...Object.keys(features),
  ...plainFaults,
  ...['reactions', 'late-clients', 'steady-homes', 'lags'],
  ...['exports', 'changes', 'delayed-syncs', 'stored-rights', 'strict-order', 'own-calendars'],
  ...[
    'balanced',
    'every-home',
    'slow-starts',
    'suspensions',
    'shortages',
    'database',
    'default-policies',
    'paced-windows',
  ],
];
/** No seed draws these switches, because other features assume one calendar and their own topics. */
export const undrawnSwitches: readonly string[] = [
  'order',
  'slow-readers',
  'strict-order',
  'own-calendars',
];
/** These switches have chances of their own. */
const separateSwitches: readonly string[] = [
  'takeovers',
  'database',
  'default-policies',
  'late-clients',
  'steady-homes',
  'lags',
  'full-queues',
  'overflows',
  'pauses',
  'paced-windows',
];

/** What does not apply to a disk that is only a cache of the log servers or of a database. */
const ownDiskOnly: readonly string[] = ['disk-faults', 'exports', 'autosave'];

/** Features that must meet without faults, which a free draw allows too seldom. */
const meetings: readonly ReturnType<typeof draw>[] = [
  { switches: ['reactions', 'steady-homes', 'lags'], homes: 3 },
  {
    switches: ['rights', 'subscribers', 'workers', 'meters', 'balanced', 'suspensions', 'lags'],
    homes: 1,
  },
];
/** Of this many seeds in a row, one has each meeting. */
const meetingPeriod = 12;

/** Upper bound on the time without faults in which all promises must be fulfilled. */
const calmSecondsMax = 600;

/**
 * The switches and the number of homes of a seed.
 * @param givenHomes replaces the seed's number of homes, on which some switches depend
 */
export function draw(
  seed: number,
  givenHomes?: number,
): { switches: readonly string[]; homes: number } {
  const random = new SeededRandom((seed * 31 + 5) >>> 0);
  const meeting = meetings.at(seed % meetingPeriod);
  if (meeting !== undefined) {
    const more = ['tuning', 'knobs', 'default-policies'].filter(() => random.chance(0.5));
    return { switches: [...meeting.switches, ...more], homes: givenHomes ?? meeting.homes };
  }
  const chance = random.pick([0.3, 0.6, 0.9]);
  // One seed in four is a small installation, whose logs are not kept busy by other features.
  if (random.chance(1 / 4)) return drawHouse(random, givenHomes);
  const drawn = allSwitches.filter(
    name =>
      !separateSwitches.includes(name) && !undrawnSwitches.includes(name) && random.chance(chance),
  );
  const drawnHomes = random.pick([1, 1, 1, 3]);
  const homes = givenHomes ?? drawnHomes;
  const isSteady = homes === 1 && random.chance(0.15);
  const isShared = homes === 1 && !isSteady && random.chance(0.3);
  if (isShared) drawn.push(random.pick(['takeovers', 'database']));
  if (random.chance(0.5)) drawn.push('default-policies');
  if (random.chance(0.4)) drawn.push('steady-homes');
  const leftOut = isSteady ? [...harshFaults] : ['hooks', ...(isShared ? ownDiskOnly : [])];
  // After a crash, autosave goes back to its last save, and a stream gives out its newest offsets again.
  const losesOffsets = drawn.includes('autosave') && harshFaults.some(one => drawn.includes(one));
  if (losesOffsets && !isSteady && !isShared) leftOut.push('streams');
  drawn.push('full-queues', 'paced-windows');
  if (random.chance(0.5)) drawn.push('overflows');
  // On a full disk, a queue without memory drops messages that the other models expect.
  if (drawn.includes('disk-faults') && !leftOut.includes('disk-faults')) leftOut.push('overflows');
  // The house expects its values within milliseconds.
  else if (!drawn.includes('house')) drawn.push('pauses');
  return { switches: drawn.filter(name => !leftOut.includes(name)), homes };
}

function drawHouse(random: SeededRandom, givenHomes = 1): ReturnType<typeof draw> {
  const drawn = [...plainFaults, 'shortages', 'autosave', 'default-policies'].filter(() =>
    random.chance(0.5),
  );
  return {
    switches: ['house', 'knobs', 'delayed-syncs', 'late-clients', ...drawn],
    homes: givenHomes,
  };
}

export class Swarm {
  readonly #world: World;
  readonly #random: SeededRandom;
  readonly #actions: readonly Action[];

  /** Adds the features that are on to the world. */
  constructor(world: World) {
    const wanted = Object.entries(features).filter(([name]) => world.switches.has(name));
    const plant = new Plant(world);
    const { random } = plant;
    this.#world = world;
    this.#random = random;
    if (wanted.length > 0) world.features.push(plant, ...wanted.map(([, create]) => create(plant)));
    this.#actions = world.features
      .flatMap(({ actions = [] }) => actions)
      .map(([chance, run]) => [
        chance === 1 ? 1 : Math.min(1, chance * random.pick([0.3, 1, 1, 3])),
        run,
      ]);
  }

  async step(): Promise<void> {
    for (const [chance, run] of this.#actions) if (this.#random.chance(chance)) await run();
  }

  /** Ends the features' faults and restrictions. */
  calm(): void {
    for (const feature of this.#world.features) feature.calm?.();
  }

  /** Waits until a world without faults has fulfilled every promise, without a restart. */
  async finish(): Promise<void> {
    const world = this.#world;
    let open = world.features.length === 0 ? [] : ['not checked'];
    // A delayed reading is owed before it is due, so one check without findings is enough.
    for (let second = 0; second < calmSecondsMax && open.length > 0; second += 2) {
      await world.advance(2000);
      open = [];
      for (const feature of world.features) open.push(...((await feature.open?.()) ?? []));
    }
    for (const fault of open.slice(0, 10)) world.fail(fault);
    for (const feature of world.features)
      if (world.model.faults.length === 0) await feature.finish?.();
  }
}
