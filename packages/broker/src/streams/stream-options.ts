/** The settings of streams and work queues, with their defaults and checks. */
import { parseTopicFilter } from '@godwit/protocol';
import { readerNameForm } from '../reader/reader-table.ts';
import { isFeedTopic } from '../routing/reserved-topic.ts';

export interface StreamOptions {
  /** A lower-case letter, then up to 31 lower-case letters, digits, `_` and `-`. */
  readonly name: string;
  /** The stream keeps the messages whose topics match this filter. */
  readonly filter: string;
  /** Older messages are deleted. By default only `bytesMax` applies. */
  readonly keepSeconds?: number | undefined;
  /** Above this size the oldest messages are deleted. Default: 1 GiB. */
  readonly bytesMax?: number | undefined;
}

export interface QueueOptions {
  /** A lower-case letter, then up to 31 lower-case letters, digits, `_` and `-`. */
  readonly name: string;
  /** Each message whose topic matches this filter is a job. */
  readonly filter: string;
  /** Upper bound on the unanswered jobs of each worker. Default: 16. */
  readonly inflightMax?: number | undefined;
  /** An attempt fails if its worker has not answered in this time. Default: 60. */
  readonly ackSeconds?: number | undefined;
  /** After this many failed attempts a job becomes a dead letter. Default: 5. */
  readonly attemptsMax?: number | undefined;
  /** Upper bound on the waiting jobs, in bytes. Default: 1 GiB. */
  readonly bytesMax?: number | undefined;
  /** At `bytesMax`, `refuse` (the default) refuses publishers, and `drop-oldest` loses jobs. */
  readonly whenFull?: 'refuse' | 'drop-oldest' | undefined;
}

export interface StreamDefinitions {
  readonly streams?: readonly StreamOptions[] | undefined;
  readonly queues?: readonly QueueOptions[] | undefined;
}

export type QueueSettings = { readonly [Key in keyof QueueOptions]-?: QueueOptions[Key] & {} };

export const queueDefaults: Omit<QueueSettings, 'name' | 'filter'> = {
  inflightMax: 16,
  ackSeconds: 60,
  attemptsMax: 5,
  bytesMax: 1024 * 1024 * 1024,
  whenFull: 'refuse',
};

/** Upper bound on streams and queues together. */
const definitionsMax = 64;

/** The highest value of each number. The lowest is 1. */
const maxima = {
  streams: { keepSeconds: 0xffff_ffff, bytesMax: Number.MAX_SAFE_INTEGER },
  queues: {
    inflightMax: 4096,
    ackSeconds: 86_400,
    attemptsMax: 1_000_000,
    bytesMax: Number.MAX_SAFE_INTEGER,
  },
} as const;

export function queueSettings(options: QueueOptions): QueueSettings {
  const given = Object.entries(options).filter(([, value]) => value !== undefined);
  return { ...queueDefaults, ...Object.fromEntries(given) } as QueueSettings;
}

/** Lists what is wrong with the definitions, each fault with a path such as `queues.0.filter`. */
export function streamFaults(definitions: StreamDefinitions): { path: string; message: string }[] {
  const faults: { path: string; message: string }[] = [];
  let count = 0;
  for (const kind of ['streams', 'queues'] as const) {
    const list = definitions[kind] ?? [];
    for (const [i, options] of list.entries()) {
      const isRepeated = list.findIndex(({ name }) => name === options.name) < i;
      const found = [...faultsOf(options, maxima[kind])];
      if (isRepeated)
        found.push(['name', `is ${JSON.stringify(options.name)} for the second time`]);
      count += 1;
      if (count === definitionsMax + 1) {
        found.push(['name', `is one too many; there may be ${definitionsMax} streams and queues`]);
      }
      faults.push(...found.map(([key, message]) => ({ path: `${kind}.${i}.${key}`, message })));
    }
  }
  return faults;
}

function* faultsOf(
  options: StreamOptions & QueueOptions,
  ranges: Readonly<Record<string, number>>,
): Generator<[key: string, message: string]> {
  const { name, filter, whenFull = 'refuse' } = options;
  if (typeof name !== 'string' || !readerNameForm.test(name)) {
    yield ['name', `is ${JSON.stringify(name)}; expected [a-z][a-z0-9_-]{0,31}`];
  }
  if (typeof filter !== 'string' || parseTopicFilter(filter)?.share !== null) {
    yield ['filter', `is ${JSON.stringify(filter)}; expected a topic filter without $share/`];
  } else if (isFeedTopic(filter)) {
    yield ['filter', `is ${JSON.stringify(filter)}; expected the topics that clients publish to`];
  }
  if (whenFull !== 'refuse' && whenFull !== 'drop-oldest') {
    yield ['whenFull', `is ${JSON.stringify(whenFull)}; expected "refuse" or "drop-oldest"`];
  }
  for (const [key, value] of Object.entries(options)) {
    const max = ranges[key];
    if (value === undefined || max === undefined) continue;
    if (Number.isInteger(value) && value >= 1 && value <= max) continue;
    yield [key, `is ${value}; expected a whole number from 1 to ${max}`];
  }
}
