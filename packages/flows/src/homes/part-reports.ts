/** The other homes' last reports on their parts of flows, and their sums with the first home's own. */
import type { Clock } from '@godwit/runtime';
import type { FlowReport, FlowStatus } from '../host/flow.ts';
import type { FlowCounts } from '../run/flow-port.ts';
import { firstHome } from './part-calls.ts';

export type PartReport = FlowReport & { readonly home: string };
type Counters = FlowCounts & { skippedRows: number };

/** A home that has not reported for this long is missing. Its last backlog still counts. */
const silenceMs = 5000;
const worstFirst = ['failed', 'paused', 'waiting', 'starting', 'flowing', 'gone'] as const;
const zero: Counters = { done: 0, filtered: 0, dead: 0, dropped: 0, loop: 0, skippedRows: 0 };
const counterNames = Object.keys(zero) as (keyof Counters)[];

export class PartReports {
  readonly #clock: Clock;
  readonly #byHome = new Map<string, { atMs: number; parts: readonly PartReport[] }>();
  /** By flow: the last counts of parts that have restarted or ended, so that no sum goes back. */
  readonly #ended = new Map<string, Counters>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get all(): PartReport[] {
    return [...this.#byHome.values()].flatMap(({ parts }) => parts);
  }

  /** The last known state of each flow part whose home has been silent for {@link silenceMs}. */
  get missing(): PartReport[] {
    return this.all.filter(({ home }) => this.#isMissing(home));
  }

  set(home: string, reports: readonly FlowReport[]): void {
    for (const { status: old } of this.#byHome.get(home)?.parts ?? []) {
      const now = reports.find(({ status }) => status.name === old.name)?.status;
      if (now && counterNames.every(name => countersOf(now)[name] >= countersOf(old)[name]))
        continue;
      this.#ended.set(old.name, summed([this.#ended.get(old.name) ?? zero, countersOf(old)]));
    }
    const parts = reports.map(report => ({ ...report, home }));
    this.#byHome.set(home, { atMs: this.#clock.monotonicMs(), parts });
  }

  /** Forgets the homes and the flows that no longer exist. */
  keepOnly(homes: readonly string[], flows: readonly string[]): void {
    for (const home of this.#byHome.keys()) {
      if (homes.includes(home)) continue;
      this.set(home, []);
      this.#byHome.delete(home);
    }
    for (const name of this.#ended.keys()) if (!flows.includes(name)) this.#ended.delete(name);
  }

  /**
   * One report for each flow, with the sums of its parts and the worst of their states.
   * @param homesOf the other homes that have a part of a flow, or should have one
   */
  merged(own: readonly FlowReport[], homesOf: (flow: string) => string[]): FlowReport[] {
    const all = [...own.map(report => ({ ...report, home: firstHome })), ...this.all];
    return Array.from(
      Map.groupBy(all, ({ status }) => status.name),
      ([name, parts]) => {
        const others = homesOf(name);
        if (others.length === 0 && !this.#ended.has(name)) return parts[0];
        return {
          status: this.#mergedStatus(
            parts,
            others.filter(home => this.#isMissing(home)),
          ),
          isDropping: parts.some(({ isDropping }) => isDropping),
          lostAtTarget: sum(parts.map(({ lostAtTarget }) => lostAtTarget)),
          evictedLetters: sum(parts.map(({ evictedLetters }) => evictedLetters)),
        };
      },
    );
  }

  #isMissing(home: string): boolean {
    return this.#clock.monotonicMs() - (this.#byHome.get(home)?.atMs ?? -Infinity) > silenceMs;
  }

  #mergedStatus(parts: readonly PartReport[], missing: readonly string[]): FlowStatus {
    const all = parts.map(({ status }) => status);
    const [first] = all;
    const each = <Key extends keyof FlowStatus>(key: Key): FlowStatus[Key][] =>
      all.map(status => status[key]);
    const rank = ({ status }: PartReport): number => worstFirst.indexOf(status.state);
    const [{ home, status: worst }] = parts.toSorted((a, b) => rank(a) - rank(b));
    const ended = this.#ended.get(first.name) ?? zero;
    const { skippedRows, ...counts } = summed([ended, ...all.map(countersOf)]);
    const advice = each('advice').find(Boolean);
    return {
      ...first,
      state: worst.state,
      error: worst.error && home !== firstHome ? `home ${home}: ${worst.error}` : worst.error,
      retryInSeconds: worst.retryInSeconds,
      lastError: each('lastError').sort((a, b) => (b?.atMs ?? 0) - (a?.atMs ?? 0))[0],
      stuck: each('stuck').find(Boolean) ?? null,
      waitingMessages: sum(each('waitingMessages')),
      waitingBytes: sum(each('waitingBytes')),
      room: Math.min(...each('room')),
      behindSeconds: Math.max(...each('behindSeconds')),
      perSecond: sum(parts.map(one => (missing.includes(one.home) ? 0 : one.status.perSecond))),
      deadLetters: sum(each('deadLetters')),
      deadBytes: sum(each('deadBytes')),
      counts,
      ...(first.skippedRows !== undefined && { skippedRows }),
      ...(advice && { advice }),
      ...(parts.length > 1 && { homes: parts.map(one => Number(one.home)).sort((a, b) => a - b) }),
      ...(missing.length > 0 && { missingHomes: missing.map(Number) }),
    };
  }
}

function countersOf({ counts, skippedRows = 0 }: FlowStatus): Counters {
  return { ...counts, skippedRows };
}

function summed(all: readonly Counters[]): Counters {
  const total = { ...zero };
  for (const name of counterNames) total[name] = sum(all.map(one => one[name]));
  return total;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((a, b) => a + b, 0);
}
