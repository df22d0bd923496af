/**
 * Per-second statistics for charts: rates, percentiles and limit hits. The last minutes are always
 * kept. Totals that need a scan of all sessions are computed only while a caller watches.
 */
import { type Metrics, messagesDropped, type Totals } from '@godwit/broker';
import type { Timer } from '@godwit/runtime';
import type { AdminSystem } from '../admin-system.ts';
import { boundMetrics } from '../metrics/broker-metrics.ts';
import type { ProcessWatch } from '../metrics/process-watch.ts';
import { HistogramDelta, type Percentiles } from './histogram-delta.ts';

const samplesMax = 300;
const intervalMs = 1000;

const gauges = [
  'connectionsOpen',
  'sessions',
  'subscriptions',
  'retainedMessages',
  'queuedMessages',
  'queuedBytes',
] as const;
const rates = [
  'connectionsAccepted',
  'messagesReceived',
  'messagesSent',
  'bytesReceived',
  'bytesSent',
] as const;

const sums = ['queuedMessages', 'inflightMessages', 'outboundBytes'] as const;

export interface Sample {
  /** Wall time in milliseconds. */
  readonly atMs: number;
  readonly now: Readonly<Record<(typeof gauges)[number], number>>;
  readonly perSecond: Readonly<Record<(typeof rates)[number] | 'messagesDropped', number>>;
  /** Milliseconds; null where nothing happened in that second. */
  readonly latencyMs: {
    readonly delivery: Percentiles | null;
    readonly storage: Percentiles | null;
    readonly connect: Percentiles | null;
  };
  readonly loopDelayMs: Percentiles | null;
  /** Limit hits in this second, by metric name. Zero counts are omitted. */
  readonly bounds: Readonly<Record<string, number>>;
  /** Totals over all sessions and connections; null while there are no watchers. */
  readonly totals: Pick<Totals, (typeof sums)[number]> | null;
}

export class Stats {
  readonly #system: AdminSystem;
  readonly #latencies: Readonly<Record<keyof Sample['latencyMs'], HistogramDelta>>;
  readonly #loopDelay: HistogramDelta;
  readonly #samples: Sample[];
  readonly #watchers: Set<(sample: Sample) => void>;
  #before: Metrics;
  #beforeMs: number;
  #timer: Timer;

  constructor(system: AdminSystem, process: ProcessWatch) {
    const { delivery, storage, connect } = system.broker.latencies;
    this.#system = system;
    this.#latencies = {
      delivery: new HistogramDelta(delivery),
      storage: new HistogramDelta(storage),
      connect: new HistogramDelta(connect),
    };
    this.#loopDelay = new HistogramDelta(process.loopDelay);
    this.#samples = [];
    this.#watchers = new Set();
    this.#before = { ...system.broker.metrics };
    this.#beforeMs = system.clock.monotonicMs();
    this.#timer = this.#next();
  }

  /** The samples of the last minutes, oldest first. */
  get samples(): readonly Sample[] {
    return this.#samples;
  }

  /** @returns a function that removes the watcher */
  watch(watcher: (sample: Sample) => void): () => void {
    this.#watchers.add(watcher);
    return () => this.#watchers.delete(watcher);
  }

  close(): void {
    this.#timer.cancel();
  }

  #next(): Timer {
    return this.#system.clock.after(intervalMs, () => {
      this.#timer = this.#next();
      void this.#tick();
    });
  }

  async #tick(): Promise<void> {
    const { broker, clock } = this.#system;
    const metrics = { ...broker.metrics };
    const nowMs = clock.monotonicMs();
    const seconds = (nowMs - this.#beforeMs) / 1000;
    const grown = (name: keyof Metrics): number => metrics[name] - this.#before[name];
    const { delivery, storage, connect } = this.#latencies;
    const sample: Omit<Sample, 'totals'> = {
      atMs: clock.wallMs(),
      now: record(gauges, name => metrics[name]),
      perSecond: {
        ...record(rates, name => Math.round(grown(name) / seconds)),
        messagesDropped: Math.round(
          (messagesDropped(metrics) - messagesDropped(this.#before)) / seconds,
        ),
      },
      latencyMs: {
        delivery: delivery.take(),
        storage: storage.take(),
        connect: connect.take(),
      },
      loopDelayMs: this.#loopDelay.take(),
      bounds: record(
        boundMetrics.filter(name => grown(name) > 0),
        grown,
      ),
    };
    this.#before = metrics;
    this.#beforeMs = nowMs;
    this.#add({ ...sample, totals: await this.#totals() });
  }

  async #totals(): Promise<Sample['totals']> {
    if (this.#watchers.size === 0) return null;
    const totals = await this.#system.broker.inspector.totals();
    return record(sums, name => totals[name]);
  }

  #add(sample: Sample): void {
    this.#samples.push(sample);
    if (this.#samples.length > samplesMax) this.#samples.shift();
    for (const watcher of this.#watchers) watcher(sample);
  }
}

function record<Name extends string>(
  names: readonly Name[],
  of: (name: Name) => number,
): Record<Name, number> {
  return Object.fromEntries(names.map(name => [name, of(name)])) as Record<Name, number>;
}
