/** What the suite measures: each scenario is a run of `godwit bench`. */
import type { Transport } from '../support/broker-process.ts';
import { user } from '../support/feature-settings.ts';

/** Which number of a report a scenario is about. */
export interface Figure {
  /** Name in the report's metrics. */
  readonly metric: 'received' | 'p99' | 'rate' | 'bytes';
  readonly unit: string;
}

export interface Scenario {
  readonly name: string;
  readonly title: string;
  readonly figure: Figure;
  /** The compared cost: processor time, memory or median latency. */
  readonly cost: 'cpu' | 'bytes' | 'p50';
  /** `mqtt` by default. */
  readonly transport?: Transport;
  /** Arguments of `godwit bench`, without server and times. */
  readonly args: readonly string[];
  /** We keep the messages on the disk, synced before each PUBACK; others have them in memory. */
  readonly isDurable?: boolean;
}

function traffic(name: string, title: string, args: string): Scenario {
  const figure = { metric: 'received', unit: 'msgs/s' } as const;
  return { name, title, figure, cost: 'cpu', args: args.split(' ') };
}

/** A scenario that compares latency at a rate that every broker sustains. */
function latency(name: string, title: string, args: string): Scenario {
  return {
    ...{ name, title, args: args.split(' ') },
    figure: { metric: 'p99', unit: 'µs, p99' },
    cost: 'p50',
  };
}

/** Sixty sensors of a house retain JSON of `bytes`, after the load's header of 20 bytes. */
function house(name: string, size: string, bytes: number): Scenario {
  const json = `${'{"temperature":21.5,"note":"'.padEnd(bytes - 22, 'x')}"}`;
  const args = `pair -n 60 -r 200 -V 5 --retain -u ${user.name} -P ${user.password} -m ${json}`;
  return { ...traffic(name, `a house, ${size}`, args), transport: 'mqtts' };
}

const connections: readonly Scenario[] = [
  {
    name: 'connect',
    title: 'connect, disconnect',
    figure: { metric: 'rate', unit: 'connects/s' },
    cost: 'cpu',
    args: ['connect'],
  },
  {
    name: 'visit',
    title: 'connect, subscribe, leave',
    figure: { metric: 'rate', unit: 'connects/s' },
    cost: 'cpu',
    args: ['connect', '--filter', 'visit/%d'],
  },
  {
    name: 'idle',
    title: '15,000 idle connections',
    figure: { metric: 'rate', unit: 'connects/s' },
    cost: 'bytes',
    args: ['idle', '-n', '15000'],
  },
];

const overTcp: readonly Scenario[] = [
  traffic('paced-1k', '100 pairs, 1,000 msgs/s in all', 'pair -n 100 -r 1000'),
  traffic('paced-20k', '100 pairs, 20,000 msgs/s in all', 'pair -n 100 -r 20000'),
  traffic('kilobyte', '1 → 1, 1 KB, window 1000', 'pair -n 1 -w 1000 -s 1024'),
  traffic('one-to-one', '1 → 1, window 1000', 'pair -n 1 -w 1000'),
  traffic('pairs', '50 pairs, window 100', 'pair -n 50 -w 100'),
  traffic('pairs-unbatched', '100 pairs, window 1', 'pair -n 100 -w 1'),
  traffic('fan-out-100', '1 → 100', 'fan -n 100 -w 100'),
  traffic('fan-out', '1 → 1000', 'fan -n 1000 -w 20'),
  traffic('fan-in', '1000 → 1', 'fan --publishers 1000 --subscribers 1 -w 10'),
  traffic('shared', '1000 → group of 10', 'share --publishers 1000 --subscribers 10 -w 10'),
  traffic('one-to-one-qos1', '1 → 1, QoS 1', 'pair -n 1 -w 1000 -q 1'),
  traffic('qos1', '50 pairs, QoS 1', 'pair -n 50 -w 100 -q 1'),
  traffic('qos2', '50 pairs, QoS 2', 'pair -n 50 -w 100 -q 2'),
  traffic(
    'filters',
    '20 × 50 topics, 100,000 filters',
    'pair -n 20 -w 100 -t bench/%d/dev/%t/temp --topics-each 50 --background 100000',
  ),
  {
    ...traffic(
      'qos1-durable',
      '50 pairs, QoS 1, on the disk',
      'pair -n 50 -w 1000 -q 1 --session-expiry 3600',
    ),
    isDurable: true,
  },
  latency('latency-1k', '1,000 msgs/s, open loop', 'pair -n 10 -r 1000'),
  latency('latency-20k', '20,000 msgs/s, open loop', 'pair -n 10 -r 20000'),
  ...connections,
];

/** Repeats four of the scenarios over another transport. */
function over(transport: Transport, prefix: string): Scenario[] {
  return overTcp
    .filter(({ name }) => ['pairs', 'pairs-unbatched', 'connect', 'idle'].includes(name))
    .map(one => ({
      ...one,
      transport,
      name: `${prefix}-${one.name}`,
      title: `${prefix.toUpperCase()}: ${one.title}`,
    }));
}

/** The scenarios in which the plain broker is compared with one that has all features on. */
const withFeatures: readonly Scenario[] = [
  traffic('v5-1k', '100 pairs, 200 B, 1,000 msgs/s in all', 'pair -n 100 -V 5 -s 200 -r 1000'),
  traffic('v5-20k', '100 pairs, 200 B, 20,000 msgs/s in all', 'pair -n 100 -V 5 -s 200 -r 20000'),
  traffic('v5-bulk', '100 pairs, 200 B, window 100', 'pair -n 100 -V 5 -s 200 -w 100'),
  house('house', '200 B', 200),
  house('house-kilobyte', '1 kB', 1000),
];

/** A fleet's traffic. The last two have the shapes of the Open MQTT Benchmark Suite. */
const fleet: readonly Scenario[] = [
  traffic(
    'million-topics',
    'a million topics',
    'pair -n 50 -w 100 -t b/%d/dev/%t/temp --topics-each 20000',
  ),
  traffic(
    'million-long-topics',
    'a million long topics',
    'pair -n 50 -w 100 -t factory/hamburg/assembly/%d/dev/%t/temp --topics-each 20000',
  ),
  traffic('pictures', 'pictures', 'pair -n 4 -w 4 -q 1 -s 60000'),
  traffic('quiet-pairs', '8,000 quiet pairs', 'pair -n 8000 -q 1 -s 20 -r 8000'),
  traffic(
    'quiet-group',
    '15,000 quiet devices → group of 5',
    'share --publishers 15000 --subscribers 5 -t b/%d --filter b/# -q 1 -s 20 -r 15000',
  ),
];

export const scenarios: readonly Scenario[] = [
  ...fleet,
  ...withFeatures,
  ...overTcp,
  ...over('mqtts', 'tls'),
  ...over('ws', 'ws'),
  ...over('wss', 'wss'),
];
