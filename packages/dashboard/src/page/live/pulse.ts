/** Tracks the live message rate of each topic and its parent levels, and each last payload. */
import { systemClock, type Timer } from '@godwit/runtime';
import { type ReadonlySignal, signal } from '@preact/signals';
import { follow } from './mqtt.ts';

export interface Beat {
  /** Wall time in seconds of the last message of this very topic; 0 for none. */
  readonly atSeconds: number;
  /** Messages per second, averaged over the last few seconds. */
  readonly rate: number;
  /** The last payload on this exact topic; undefined if only subtopics had messages. */
  readonly payload: Uint8Array | undefined;
}

interface Counted {
  rate: number;
  count: number;
  atSeconds: number;
  payload: Uint8Array | undefined;
}

/** Upper bound on tracked topics and levels. Further ones are ignored. */
const pathsMax = 20_000;
/** Weight of the last second in a rate. */
const freshness = 0.3;
const tickMs = 1_000;

export class Pulse {
  readonly #beats = new Map<string, Counted>();
  /** Child level names by prefix. A prefix ends in `/`, or is empty for the top level. */
  readonly #names = new Map<string, string[]>();
  readonly #version = signal(0);
  readonly #paths = signal(0);
  #timer: Timer | undefined;
  #stop: (() => void) | undefined;
  #isOver = false;

  /** Changes each second. */
  get version(): ReadonlySignal<number> {
    return this.#version;
  }

  /** @param path a topic or a topic prefix */
  of(path: string): Beat | undefined {
    return this.#beats.get(path);
  }

  /** The levels below a prefix, such as `site/`, that have seen messages. */
  after(prefix: string): readonly string[] {
    this.#paths.value;
    return this.#names.get(prefix) ?? [];
  }

  async start(): Promise<void> {
    const take = ({ topic, payload }: { topic: string; payload: Uint8Array }): void =>
      this.#take(topic, payload);
    const stop = await follow('#', take, { retainHandling: 2 });
    if (this.#isOver) return stop();
    this.#stop = stop;
    this.#tick();
  }

  stop(): void {
    this.#isOver = true;
    this.#timer?.cancel();
    this.#stop?.();
  }

  #take(topic: string, payload: Uint8Array): void {
    for (let end = topic.indexOf('/'); end !== -1; end = topic.indexOf('/', end + 1)) {
      this.#count(topic.slice(0, end));
    }
    const beat = this.#count(topic);
    if (beat === undefined) return;
    beat.payload = payload;
    beat.atSeconds = systemClock.wallMs() / 1000;
  }

  #count(path: string): Counted | undefined {
    let beat = this.#beats.get(path);
    if (beat === undefined) {
      if (this.#beats.size >= pathsMax) return undefined;
      beat = { rate: 0, count: 0, atSeconds: 0, payload: undefined };
      this.#beats.set(path, beat);
      this.#name(path);
    }
    beat.count += 1;
    return beat;
  }

  #name(path: string): void {
    const start = path.lastIndexOf('/') + 1;
    const prefix = path.slice(0, start);
    const names = this.#names.get(prefix);
    if (names === undefined) this.#names.set(prefix, [path.slice(start)]);
    else names.push(path.slice(start));
  }

  #tick(): void {
    // The first seconds weigh more, or every rate would start far too low.
    const weight = Math.max(freshness, 1 / Math.max(1, this.#version.peek()));
    for (const beat of this.#beats.values()) {
      const rate = beat.rate * (1 - weight) + beat.count * weight;
      beat.rate = rate < 0.01 ? 0 : rate;
      beat.count = 0;
    }
    this.#version.value += 1;
    this.#paths.value = this.#beats.size;
    this.#timer = systemClock.after(tickMs, () => this.#tick());
  }
}
