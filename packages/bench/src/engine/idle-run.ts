/** Measures the cost of idle connections, each with one subscription. */
import { sleep } from '@godwit/runtime';
import { processUsage } from '../measure/process-usage.ts';
import type { Sample } from '../measure/sample.ts';
import { ServerUsage, type Usage, UsageMeter } from '../measure/usage-meter.ts';
import { Fleet } from './fleet.ts';
import { type RunContext, runName } from './run-context.ts';
import type { ServerSettings } from './server-settings.ts';
import { Tick } from './tick.ts';

export interface IdleSettings {
  readonly server: ServerSettings;
  readonly connections: number;
  readonly rampMs: number;
  /** How long they are held. */
  readonly durationMs: number;
  readonly pid?: number;
}

export interface IdleResult {
  readonly connections: number;
  /** Connections made a second, subscription included. */
  readonly connectRate: number;
  /** Seconds they were held. */
  readonly seconds: number;
  /** Still open at the end. */
  readonly open: number;
  /** Growth of the server's memory for each; null where its process is not known. */
  readonly bytesEach: number | null;
  /** While they were held. */
  readonly usage: Usage;
  /** Rates are those of connecting; there is no latency. */
  readonly samples: readonly Sample[];
}

/**
 * Connections opened before measuring, because the first ones make a server allocate shared memory.
 */
const firstMax = 500;
/** Between opening and reading memory. */
const settleMs = 1_500;
const sampleMs = 250;
/** Pings are spread over the keep-alive interval, like those of independent clients. */
const pingStepMs = 100;

/** @throws Error when a connection or subscription fails, or the process does not exist */
export async function runIdle(settings: IdleSettings, context: RunContext): Promise<IdleResult> {
  const { server, connections, rampMs, durationMs, pid } = settings;
  const { clock, signal } = context;
  const tick = new Tick(clock);
  const name = runName(context.random.uint32());
  const first = pid === undefined ? 0 : Math.min(firstMax, Math.floor(connections / 4));
  const fleet = new Fleet(server, tick);
  const watch = new IdleWatch(fleet, pid, context);
  const open = async (count: number, group: string): Promise<void> => {
    await fleet.open({
      ...{ count, idPrefix: `${name}-${group}`, rampMs, signal },
      use: ({ link }, index) => link.subscribe([`${name}/${group}/${index}`], 0),
    });
  };
  try {
    await open(first, 'first');
    if (pid !== undefined) await sleep(clock, settleMs, signal);
    const before = pid === undefined ? undefined : processUsage(pid);
    const startMs = clock.monotonicMs();
    await open(connections - first, 'rest');
    const openedMs = clock.monotonicMs() - startMs;
    await sleep(clock, settleMs, signal);
    const meter = new UsageMeter(pid);
    const heldMs = clock.monotonicMs();
    watch.isHeld = true;
    await hold(fleet, server, durationMs, context);
    const seconds = Math.max(0.001, (clock.monotonicMs() - heldMs) / 1000);
    const usage = meter.read(seconds, 0);
    const grown = (usage.server?.rssBytes ?? 0) - (before?.rssBytes ?? 0);
    return {
      connections,
      connectRate: ((connections - first) * 1000) / Math.max(1, openedMs),
      seconds,
      open: fleet.links.filter(({ isOpen }) => isOpen).length,
      bytesEach: before === undefined ? null : grown / (connections - first),
      usage,
      samples: watch.samples,
    };
  } finally {
    watch.stop();
    await fleet.close();
  }
}

/** Counts connections and looks at the server while they are made and held. */
class IdleWatch {
  readonly samples: Sample[];
  isHeld: boolean;
  readonly #fleet: Fleet;
  readonly #context: RunContext;
  readonly #server: ServerUsage;
  readonly #startMs: number;
  #seen: number;
  #seenMs: number;
  #cancel: () => void;

  constructor(fleet: Fleet, pid: number | undefined, context: RunContext) {
    this.samples = [];
    this.isHeld = false;
    this.#fleet = fleet;
    this.#context = context;
    this.#server = new ServerUsage(pid);
    this.#startMs = context.clock.monotonicMs();
    this.#seen = 0;
    this.#seenMs = this.#startMs;
    this.#cancel = () => {};
    this.#wait();
  }

  stop(): void {
    this.#cancel();
  }

  #wait(): void {
    const timer = this.#context.clock.after(sampleMs, () => {
      this.#look();
      this.#wait();
    });
    this.#cancel = () => timer.cancel();
  }

  #look(): void {
    const nowMs = this.#context.clock.monotonicMs();
    const seconds = (nowMs - this.#seenMs) / 1000;
    const open = this.#fleet.links.length;
    const rate = (open - this.#seen) / seconds;
    const sample: Sample = {
      ...{ atMs: nowMs - this.#startMs, isMeasured: this.isHeld },
      ...{ sentRate: rate, receivedRate: rate, p50Us: 0, p99Us: 0 },
      ...this.#server.look(seconds),
    };
    this.#seen = open;
    this.#seenMs = nowMs;
    this.samples.push(sample);
    this.#context.onSample?.(sample);
  }
}

async function hold(
  { links }: Fleet,
  { keepAliveSeconds }: ServerSettings,
  durationMs: number,
  { clock, signal }: RunContext,
): Promise<void> {
  if (keepAliveSeconds === 0) {
    await sleep(clock, durationMs, signal);
    return;
  }
  const startMs = clock.monotonicMs();
  const roundMs = keepAliveSeconds * 500;
  let pinged = 0;
  for (;;) {
    const elapsedMs = clock.monotonicMs() - startMs;
    if (elapsedMs >= durationMs || signal.aborted) return;
    const due = Math.floor((links.length * elapsedMs) / roundMs);
    for (; pinged < due; pinged += 1) links[pinged % links.length].ping();
    await sleep(clock, Math.min(pingStepMs, durationMs - elapsedMs), signal);
  }
}
