/** Shows on a terminal that long work is advancing. Scripts and pipes get no extra output. */
import { readFileSync } from 'node:fs';
import { type Clock, systemClock } from '@godwit/runtime';

const intervalMs = 500;
/** Returns to the start of the line and clears it. */
const clearLine = '\r\u001b[K';

interface ProgressOptions {
  /** Describes the progress so far. Default: the bytes that this process has read and written. */
  readonly status?: () => string;
  readonly output?: { readonly isTTY?: boolean; write(text: string): unknown };
  readonly clock?: Clock;
}

/** Awaits `work`, and meanwhile keeps one line on standard error up to date. */
export async function withProgress<T>(
  label: string,
  work: Promise<T>,
  { status = bytesMoved(), output = process.stderr, clock = systemClock }: ProgressOptions = {},
): Promise<T> {
  if (!output.isTTY) return work;
  const startMs = clock.monotonicMs();
  let isShown = false;
  const show = (): void => {
    const seconds = Math.round((clock.monotonicMs() - startMs) / 1000);
    output.write(`${clearLine}${label}: ${[status(), `${seconds} s`].filter(Boolean).join(', ')}`);
    isShown = true;
    timer = clock.after(intervalMs, show);
  };
  let timer = clock.after(intervalMs, show);
  try {
    return await work;
  } finally {
    timer.cancel();
    if (isShown) output.write(clearLine);
  }
}

/** Counts from now on. Only Linux reports these numbers. */
function bytesMoved(): () => string {
  const start = ioCounters();
  return () => {
    const [read, written] = ioCounters().map((bytes, at) => Math.round((bytes - start[at]) / 1e6));
    return read === undefined ? '' : `${read} MB read, ${written} MB written`;
  };
}

function ioCounters(): number[] {
  try {
    const text = readFileSync('/proc/self/io', 'utf8');
    return Array.from(text.matchAll(/^[rw]char: (\d+)/gm), ([, bytes]) => Number(bytes));
  } catch {
    return [];
  }
}
