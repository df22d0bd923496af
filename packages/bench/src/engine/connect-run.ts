/** Connects, waits for CONNACK, disconnects, again and again: how many a second a server takes. */
import { sleep } from '@godwit/runtime';
import { LatencyHistogram, type LatencySummary } from '../measure/latency-histogram.ts';
import type { Sample } from '../measure/sample.ts';
import { ServerUsage, type Usage, UsageMeter } from '../measure/usage-meter.ts';
import { dial } from './dial.ts';
import { type RunContext, runName } from './run-context.ts';
import { sampleDelayMs } from './sample-delay.ts';
import { type ServerSettings, sourceAddress } from './server-settings.ts';
import { Tick } from './tick.ts';

export interface ConnectSettings {
  readonly server: ServerSettings;
  /** Connections in the making at a time are the server settings' `concurrency`. */
  readonly warmUpMs: number;
  readonly durationMs: number;
  readonly pid?: number;
  /** Each client subscribes to this filter before it leaves; `%d` is the client's number. */
  readonly filter?: string;
}

export interface ConnectResult {
  readonly seconds: number;
  readonly connected: number;
  readonly connectRate: number;
  /** From the first packet of TCP to CONNACK. */
  readonly latency: LatencySummary | null;
  /** Attempts that failed. */
  readonly failed: number;
  /** The error message of the first failed attempt. */
  readonly failure: string | null;
  readonly usage: Usage;
  readonly samples: readonly Sample[];
}

const sampleMs = 250;
/** After a failure a client waits before it tries again, as one should. */
const failureMs = 100;

/** @throws Error when the server's process does not exist, or nothing can be connected at all */
export async function runConnect(
  settings: ConnectSettings,
  context: RunContext,
): Promise<ConnectResult> {
  const run = new ConnectRun(settings, context);
  return run.measure();
}

class ConnectRun {
  readonly #settings: ConnectSettings;
  readonly #context: RunContext;
  readonly #tick: Tick;
  readonly #name: string;
  readonly #latency: LatencyHistogram;
  readonly #interval: LatencyHistogram;
  readonly #samples: Sample[];
  readonly #server: ServerUsage;
  #connected: number;
  #serial: number;
  #failed: number;
  #failure: string | null;
  #isRunning: boolean;

  constructor(settings: ConnectSettings, context: RunContext) {
    this.#settings = settings;
    this.#context = context;
    this.#tick = new Tick(context.clock);
    this.#name = runName(context.random.uint32());
    this.#latency = new LatencyHistogram();
    this.#interval = new LatencyHistogram();
    this.#samples = [];
    this.#server = new ServerUsage(settings.pid);
    this.#connected = 0;
    this.#serial = 0;
    this.#failed = 0;
    this.#failure = null;
    this.#isRunning = true;
  }

  async measure(): Promise<ConnectResult> {
    const { server, warmUpMs, durationMs, pid } = this.#settings;
    const { clock } = this.#context;
    // The first connection shows whether the server is reachable.
    await this.#connectOnce(0);
    const workers = Array.from({ length: server.concurrency }, () => this.#work());
    await this.#watch(warmUpMs, false);
    const meter = new UsageMeter(pid);
    const beginMs = clock.monotonicMs();
    const before = this.#connected;
    await this.#watch(durationMs, true);
    const seconds = (clock.monotonicMs() - beginMs) / 1000;
    const connected = this.#connected - before;
    const usage = meter.read(seconds, connected);
    this.#isRunning = false;
    await Promise.all(workers);
    return {
      seconds,
      connected,
      connectRate: connected / seconds,
      latency: this.#latency.count === 0 ? null : this.#latency.summary(),
      failed: this.#failed,
      failure: this.#failure,
      usage,
      samples: this.#samples,
    };
  }

  async #work(): Promise<void> {
    while (this.#isRunning) {
      this.#serial += 1;
      try {
        await this.#connectOnce(this.#serial);
      } catch (error) {
        this.#failed += 1;
        this.#failure ??= (error as Error).message;
        await sleep(this.#context.clock, failureMs, this.#context.signal);
      }
    }
  }

  async #connectOnce(serial: number): Promise<void> {
    const { server, filter } = this.#settings;
    const startUs = this.#tick.nowUs();
    // neighbours come from different addresses: a port that was closed rests for a minute
    const address = sourceAddress(server, serial, 1);
    const { link } = await dial(server, this.#tick, `${this.#name}-${serial}`, address);
    this.#interval.record(this.#tick.nowUs() - startUs);
    try {
      if (filter !== undefined) await link.subscribe([filter.replaceAll('%d', String(serial))], 0);
      this.#connected += 1;
    } finally {
      link.close();
    }
  }

  async #watch(forMs: number, isMeasured: boolean): Promise<void> {
    const { clock, signal, onSample } = this.#context;
    const endMs = clock.monotonicMs() + forMs;
    this.#interval.reset();
    for (;;) {
      const before = this.#connected;
      const beforeMs = clock.monotonicMs();
      const leftMs = endMs - beforeMs;
      if (leftMs < 1 || signal.aborted) return;
      await sleep(clock, sampleDelayMs(leftMs, sampleMs), signal);
      const tookMs = Math.max(1, clock.monotonicMs() - beforeMs);
      const rate = ((this.#connected - before) * 1000) / tookMs;
      const sample: Sample = {
        atMs: (this.#samples.at(-1)?.atMs ?? 0) + tookMs,
        isMeasured,
        sentRate: rate,
        receivedRate: rate,
        p50Us: this.#interval.quantileUs(0.5),
        p99Us: this.#interval.quantileUs(0.99),
        ...this.#server.look(tookMs / 1000),
      };
      if (isMeasured) this.#latency.add(this.#interval);
      this.#interval.reset();
      this.#samples.push(sample);
      onSample?.(sample);
    }
  }
}
