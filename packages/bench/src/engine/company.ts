/**
 * Background clients that are not measured: some hold subscriptions, some keep subscribing and
 * unsubscribing, and some read slowly.
 */
import type { QoS } from '@godwit/protocol';
import { processUsage } from '../measure/process-usage.ts';
import { backgroundFilter, type FilterKind } from '../wire/background-filter.ts';
import { Churn } from './churn.ts';
import type { Fleet } from './fleet.ts';
import { SlowReader } from './slow-reader.ts';
import type { Tick } from './tick.ts';

export interface CompanySettings {
  /** Subscriptions that no message matches, and of which kind. */
  readonly subscriptions: number;
  readonly filters: FilterKind;
  /** Subscriptions made, and as many given up, each second. */
  readonly churn: number;
  /** Additional slow subscribers, which are not measured. */
  readonly slowReaders: number;
  /** The read rate of each slow reader; with 0 it reads nothing after subscribing. */
  readonly slowBytesPerSecond: number;
}

export interface CompanyResult {
  /** Subscriptions that nothing matches, made per second; null: there were none. */
  readonly subscribeRate: number | null;
  /** Growth of the server's memory for each; null where its process is not known. */
  readonly subscriptionBytes: number | null;
  /** Subscriptions made, and given up, per second of the whole run. */
  readonly churnRate: number;
  /** Messages that slow readers got, and how many of them were cut off. */
  readonly slowReceived: number;
  readonly slowClosed: number;
}

export interface CompanyOptions {
  readonly fleet: Fleet;
  readonly tick: Tick;
  readonly signal: AbortSignal;
  /** Client identifiers and filters begin with it. */
  readonly name: string;
  /** The server's process. */
  readonly pid: number | undefined;
  readonly slowFilters: readonly string[];
  readonly slowQos: QoS;
}

/** Filters of one SUBSCRIBE, and of one connection. */
const filtersPerPacket = 200;
const filtersPerLink = 10_000;
/** Clients that subscribe and unsubscribe, each one thing at a time. */
const churners = 50;

export class Company {
  readonly #settings: CompanySettings;
  readonly #options: CompanyOptions;
  readonly #slow: SlowReader[];
  #churn: Churn | null;
  #held: Pick<CompanyResult, 'subscribeRate' | 'subscriptionBytes'>;

  constructor(settings: CompanySettings, options: CompanyOptions) {
    this.#settings = settings;
    this.#options = options;
    this.#slow = [];
    this.#churn = null;
    this.#held = { subscribeRate: null, subscriptionBytes: null };
  }

  /** @throws Error the first connection or subscription that fails */
  async open(): Promise<void> {
    const { subscriptions, churn, slowReaders, slowBytesPerSecond } = this.#settings;
    const { fleet, tick, signal, name, slowFilters, slowQos } = this.#options;
    if (subscriptions > 0) this.#held = await this.#subscribe(subscriptions);
    await fleet.open({
      ...{ count: slowReaders, idPrefix: `${name}-slow`, rampMs: 0, signal },
      use: async ({ link }, index) => {
        await link.subscribe([slowFilters[index % slowFilters.length]], slowQos);
        this.#slow.push(new SlowReader(link, slowBytesPerSecond, tick.clock));
      },
    });
    if (churn === 0) return;
    const links = await fleet.open({
      ...{ count: churners, idPrefix: `${name}-churn`, rampMs: 0, signal },
      use: ({ link }) => link,
    });
    this.#churn = new Churn(links, churn, `${name}/churn`, tick.clock);
  }

  /** Slow readers hold their connections open to the end; the others are asked to stop before. */
  async stop(): Promise<CompanyResult> {
    const churnRate = (await this.#churn?.stop()) ?? 0;
    for (const reader of this.#slow) reader.stop();
    return {
      ...this.#held,
      churnRate,
      slowReceived: this.#slow.reduce((sum, { received }) => sum + received, 0),
      slowClosed: this.#slow.filter(({ isCut }) => isCut).length,
    };
  }

  async #subscribe(
    count: number,
  ): Promise<Pick<CompanyResult, 'subscribeRate' | 'subscriptionBytes'>> {
    const { fleet, tick, signal, name, pid } = this.#options;
    const { filters: kind } = this.#settings;
    const before = pid === undefined ? null : processUsage(pid).rssBytes;
    const startMs = tick.clock.monotonicMs();
    await fleet.open({
      ...{ count: Math.ceil(count / filtersPerLink), idPrefix: `${name}-b`, rampMs: 0, signal },
      use: async ({ link }, index) => {
        const end = Math.min(count, (index + 1) * filtersPerLink);
        for (let from = index * filtersPerLink; from < end; from += filtersPerPacket) {
          const length = Math.min(filtersPerPacket, end - from);
          const filters = Array.from({ length }, (_, i) => backgroundFilter(name, from + i, kind));
          await link.subscribe(filters, 0);
        }
      },
    });
    const seconds = (tick.clock.monotonicMs() - startMs) / 1000;
    const after = pid === undefined ? null : processUsage(pid).rssBytes;
    return {
      subscribeRate: count / seconds,
      subscriptionBytes: before === null || after === null ? null : (after - before) / count,
    };
  }
}
