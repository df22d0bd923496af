/** Shows a run's progress in one terminal line that is redrawn. */
import type { Sample } from '../measure/sample.ts';
import { formatBytes, formatCount, formatDuration } from './quantities.ts';
import { sparkline } from './sparkline.ts';

/** The part of a stream that is needed; a terminal says that it is one. */
export interface LiveStream {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

const columnsDefault = 80;
const curveColumns = 16;
const secondsColumns = 7;
const rateColumns = 12;
const durationColumns = 7;
const eraseLine = '\r\x1b[K';

/** Writes only to terminals. */
export class LiveLine {
  readonly #stream: LiveStream | null;
  /** Rates of late, for the curve. */
  readonly #rates: number[];

  constructor(stream: LiveStream) {
    this.#stream = stream.isTTY === true ? stream : null;
    this.#rates = [];
  }

  show(sample: Sample): void {
    const stream = this.#stream;
    if (stream === null) return;
    this.#rates.push(Math.max(sample.sentRate, sample.receivedRate));
    if (this.#rates.length > curveColumns) this.#rates.shift();
    const curve = sparkline(this.#rates).padEnd(curveColumns);
    const seconds = `${(sample.atMs / 1000).toFixed(1)} s`.padStart(secondsColumns);
    const line = `${seconds}  ${curve}  ${figuresOf(sample)}`;
    stream.write(eraseLine + line.slice(0, (stream.columns ?? columnsDefault) - 1));
  }

  say(text: string): void {
    this.#stream?.write(eraseLine + text);
  }

  /** Leaves an empty line behind for what follows. */
  clear(): void {
    this.#stream?.write(eraseLine);
  }
}

/**
 * Formats a sample. Important figures come first, for narrow terminals, and are padded so that the
 * line does not jump.
 */
function figuresOf(sample: Sample): string {
  const { sentRate, receivedRate, p50Us, p99Us, rssBytes, serverCores, isMeasured } = sample;
  const parts = [`${formatCount(Math.max(sentRate, receivedRate))}/s`.padStart(rateColumns)];
  if (p99Us > 0) {
    const latencies = { p50: p50Us, p99: p99Us };
    for (const [name, us] of Object.entries(latencies)) {
      parts.push(`${name} ${formatDuration(us).padStart(durationColumns)}`);
    }
  }
  if (rssBytes !== undefined && serverCores !== undefined) {
    parts.push(`server ${serverCores.toFixed(2)} processors, ${formatBytes(rssBytes)}`);
  }
  return [...parts, ...(isMeasured ? [] : ['(warm-up)'])].join('  ');
}
