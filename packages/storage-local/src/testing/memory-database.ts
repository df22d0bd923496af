/** A database in memory that remembers its earlier states, so that a test can fail over to one. */
import { deepEqual, equal } from 'node:assert/strict';
import { type Clock, sleep } from '@godwit/runtime';
import type { RecordTable, TableCommit, TableRecord } from '@godwit/storage/adapter';

export interface DatabaseState {
  readonly head: string;
  readonly records: readonly TableRecord[];
  readonly atMs: number;
}

/** The way from one broker to the database. */
export interface Route {
  /** Until this time, calls and new connections fail. */
  downUntilMs: number;
  /** A call that fails gets no answer, in place of an error. */
  isSilent: boolean;
  /** A proxy keeps the connections open through a failover. */
  readonly hasProxy: boolean;
  delayMs(): number;
}

export class MemoryDatabase {
  /** The states that the current server has gone through, oldest first. */
  states: DatabaseState[] = [{ head: '', records: [], atMs: 0 }];
  /** The commits that have left a gap, reused a number, or given a known head other records. */
  readonly violations: unknown[] = [];
  readonly #clock: Clock;
  readonly #recordsByHead = new Map<string, string>();
  #server = 1;
  #standby = '';

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Promotes a replica that lacks the commits of the last `lagMs`. */
  failOver(lagMs: number): void {
    const newestMs = this.#clock.monotonicMs() - lagMs;
    this.states = this.states.filter(({ atMs }, at) => at === 0 || atMs <= newestMs);
    this.#server += 1;
  }

  async connect(route?: Route): Promise<RecordTable> {
    const server = this.#server;
    const travel = async (): Promise<void> => {
      if (route === undefined) return;
      await sleep(this.#clock, route.delayMs());
      const isCut = !route.hasProxy && server !== this.#server;
      if (!isCut && this.#clock.monotonicMs() >= route.downUntilMs) return;
      if (route.isSilent) await sleep(this.#clock, 5_000);
      throw new Error('the database is away');
    };
    const call = async <T>(run: () => T): Promise<T> => {
      await travel();
      const result = run();
      await travel();
      return result;
    };
    const from = (log: string, first: number): TableRecord[] =>
      this.states.at(-1)!.records.filter(one => one.log === log && one.number >= first);
    await travel();
    return {
      inspect: () => call(() => ({ risks: [], roomBytes: Infinity, serverId: `${this.#server}` })),
      note: name => call(() => (name === 'head' ? this.states.at(-1)!.head : this.#standby)),
      setNote: (_, text) =>
        call(() => {
          this.#standby = text;
        }),
      ends: log => call(() => [from(log, 0)[0]?.number ?? 0, from(log, 0).at(-1)?.number ?? 0]),
      read: (log, first, countMax) => call(() => from(log, first).slice(0, countMax)),
      countFitting: (log, first, countMax, bytesMax) =>
        call(() => {
          const sizeMax = Math.max(1, ...from(log, first).map(({ bytes }) => bytes.length));
          return Math.min(from(log, first).length, countMax, Math.floor(bytesMax / sizeMax));
        }),
      commit: commit => call(() => this.#commit(commit)),
      close(): void {},
    };
  }

  #commit({ expected, head, added, removed }: TableCommit): boolean {
    const before = this.states.at(-1)!;
    if (before.head !== expected) return before.head === head;
    const all = [...before.records, ...added];
    const records = all.filter(
      ({ log, number }) =>
        !removed.some(one => one.log === log && number >= one.first && number < one.end),
    );
    const summary = records.map(({ log, number, bytes }) => `${log} ${number} ${bytes.length}`);
    try {
      for (const log of new Set(added.map(one => one.log))) {
        const numbers = all.filter(one => one.log === log).map(({ number }) => number);
        deepEqual(
          numbers,
          numbers.map((_, at) => numbers[0] + at),
        );
      }
      equal(summary.join(), this.#recordsByHead.get(head) ?? summary.join());
    } catch (error) {
      this.violations.push(error);
    }
    this.#recordsByHead.set(head, summary.join());
    this.states.push({ head, records, atMs: this.#clock.monotonicMs() });
    return true;
  }
}
