/** The streams and work queues on the home that stores them. It serves the subscribers of all homes. */
import type { Random } from '@godwit/runtime';
import type { ReaderTable } from '../reader/reader-table.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import { freeDeadBytes } from './jobs/dead-letters.ts';
import { WorkQueue } from './jobs/work-queue.ts';
import { WorkerTable } from './jobs/worker-table.ts';
import { KeptStream } from './kept-stream.ts';
import type { ReaderReport, StorePort } from './store-port.ts';
import { queueDefaults, queueSettings, type StreamDefinitions } from './stream-options.ts';
import type { StreamInfo } from './stream-types.ts';

/** Calls that wait for messages are answered this often, so that no request between homes times out. */
const wakeSeconds = 5;
/** A home's report of its readers counts for this many seconds. */
const reportSeconds = 2;
const unbounded = { filters: [], bytesMax: Number.POSITIVE_INFINITY } as const;

export class StreamStore {
  readonly streams: Map<string, KeptStream> = new Map();
  readonly queues: Map<string, WorkQueue> = new Map();
  readonly #clock: SteadyClock;
  readonly #random: Random;
  readonly #readers: ReaderTable;
  readonly #workers = new WorkerTable(this.queues);
  readonly #reports = new Map<string, { report: ReaderReport; second: number }>();
  #second = 0;
  #isRetaining = false;
  #isStopped = false;

  constructor(clock: SteadyClock, random: Random, readers: ReaderTable) {
    this.#random = random;
    this.#clock = clock;
    this.#readers = readers;
  }

  /** Creates and changes streams and queues. Stored ones that are not defined become gone. */
  async configure({ streams = [], queues = [] }: StreamDefinitions): Promise<void> {
    const readers = this.#readers;
    const namesOf = (kind: 'stream' | 'queue', defined: readonly { name: string }[]): Set<string> =>
      new Set([...defined.map(({ name }) => name), ...readers.namesOf(kind)]);
    for (const name of namesOf('stream', streams)) {
      const options = streams.find(one => one.name === name) ?? null;
      const { bytesMax = queueDefaults.bytesMax } = options ?? {};
      const wanted = options === null ? unbounded : { filters: [options.filter], bytesMax };
      const reader = await readers.open('stream', name, wanted);
      const stream = this.streams.get(name) ?? new KeptStream(name, reader, this.#clock);
      if (!this.streams.has(name)) await stream.restore();
      stream.options = options;
      this.streams.set(name, stream);
    }
    for (const name of namesOf('queue', queues)) {
      const options = queues.find(one => one.name === name);
      const settings = options === undefined ? null : queueSettings(options);
      const wanted = settings === null ? unbounded : { ...settings, filters: [settings.filter] };
      // In a queue that refuses, dead letters take room from new jobs, and none is ever deleted.
      const bytesMax =
        settings?.whenFull === 'drop-oldest'
          ? Math.max(freeDeadBytes, settings.bytesMax)
          : unbounded.bytesMax;
      const deadReader = await readers.open('dead', name, { filters: [], bytesMax });
      const reader = await readers.open('queue', name, wanted);
      const workers = () => this.#workers.of(name);
      const parts = { name, reader, deadReader, clock: this.#clock, random: this.#random, workers };
      const queue = this.queues.get(name) ?? new WorkQueue(parts);
      this.queues.set(name, queue);
      if (this.#isStopped) return;
      queue.settings = settings;
      queue.dispatch();
    }
  }

  /** Deletes a stream or queue that is gone. */
  async remove(kind: 'stream' | 'queue', name: string): Promise<void> {
    if (kind === 'stream') {
      this.streams.get(name)?.arrivals.wake();
      this.streams.get(name)?.index.stop();
      this.streams.delete(name);
    } else {
      this.queues.get(name)?.stop();
      this.queues.delete(name);
      await this.#readers.delete('dead', name);
    }
    await this.#readers.delete(kind, name);
  }

  /** The calls of the subscribers of `home`. */
  portFor(home: string): StorePort {
    return {
      latest: async (name, wanted) => this.#active(name).locate(wanted),
      read: async (name, position) => this.#active(name).read(position),
      report: async report => void this.#reports.set(home, { report, second: this.#second }),
      tell: async (link, isFirst, events) => this.#running().tell(home, link, isFirst, events),
      pull: async link => this.#running().pull(home, link),
    };
  }

  listStreams(mountPointOf: (topic: string) => string): StreamInfo[] {
    const rows = [...this.#reports.values()].flatMap(({ report }) => report);
    return Array.from(this.streams.values(), stream => {
      const own = rows.filter(([name]) => name === stream.name);
      const readers = own.reduce((sum, [, count]) => sum + count, 0);
      return stream.info(readers, Math.min(...own.map(([, , after]) => after)), mountPointOf);
    });
  }

  /** Estimated memory of the jobs that the work queues have read. */
  get jobBytes(): number {
    return this.queues.values().reduce((sum, queue) => sum + queue.memoryBytes, 0);
  }

  /** Keeps the topic indexes within `bytesMax`, by clearing the largest. @returns their size */
  fitIndexes(bytesMax: number): number {
    const indexes = Array.from(this.streams.values(), ({ index }) => index);
    let total = 0;
    for (const index of indexes.sort((a, b) => a.bytes - b.bytes)) {
      index.bytesMax = bytesMax;
      if (total + index.bytes > bytesMax) index.clear();
      total += index.bytes;
    }
    return total;
  }

  /** Runs once a second. */
  tick(isLinked: (home: string) => boolean): void {
    this.#second += 1;
    this.#workers.tick(isLinked);
    for (const [home, { second }] of this.#reports) {
      if (this.#second - second > reportSeconds) this.#reports.delete(home);
    }
    for (const queue of this.queues.values()) queue.tick();
    for (const { index } of this.streams.values()) index.tick();
    if (this.#second % wakeSeconds === 0) this.#wake();
    // The engine reports a failed read, and the broker stops.
    if (!this.#isRetaining) this.#retain().catch(() => {});
  }

  /** Hands out no more jobs. Those of the workers that a closing broker disconnects do not die. */
  pause(): void {
    for (const queue of this.queues.values()) queue.isPaused = true;
  }

  stop(): void {
    this.#isStopped = true;
    for (const queue of this.queues.values()) queue.stop();
    for (const { index } of this.streams.values()) index.stop();
    this.#wake();
  }

  async #retain(): Promise<void> {
    this.#isRetaining = true;
    for (const stream of this.streams.values()) await stream.retain(this.#clock.steadyMs());
    for (const { oldest } of this.queues.values()) await oldest.refresh();
    this.#isRetaining = false;
  }

  #wake(): void {
    for (const { arrivals } of this.streams.values()) arrivals.wake();
    this.#workers.wake();
  }

  #running(): WorkerTable {
    if (this.#isStopped) throw new Error('the broker has stopped');
    return this.#workers;
  }

  #active(name: string): KeptStream {
    const stream = this.streams.get(name);
    if (stream?.options && !this.#isStopped) return stream;
    throw new Error(`the stream ${name} is not active`);
  }
}
