/**
 * Frees the buffers of records that were read. Reading a log makes many large buffers and few
 * objects, so V8 would let about 60 MB of dead buffers pile up before it collects them.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** Growth of buffers that leads to a full collection. */
const growthBytesMax = 8 * 1024 * 1024;
/** A full collection of a larger heap would stall the node's clients, so V8 decides there. */
const heapBytesMax = 64 * 1024 * 1024;
/** A busy node's own work makes buffers grow all the time, and a full collection takes about 100 ms. */
const fullPauseMs = 10_000;

let collect: NodeJS.GCFunction | undefined = globalThis.gc;
/** The fewest bytes in buffers since the last full collection. */
let lowestBytes = 0;
/** The monotonic time of the last full collection. */
let fullAtMs = Number.NEGATIVE_INFINITY;

/** Collects the young generation, or the whole heap if buffers have piled up in the old one. */
export function freeBuffers(nowMs: number): void {
  collect ??= exposeCollector();
  const { external_memory: bytes, used_heap_size: heapBytes } = getHeapStatistics();
  const isAffordable = heapBytes < heapBytesMax && nowMs - fullAtMs >= fullPauseMs;
  if (isAffordable && bytes > lowestBytes + growthBytesMax) {
    fullAtMs = nowMs;
    lowestBytes = Number.POSITIVE_INFINITY;
    collect?.();
  } else {
    lowestBytes = Math.min(lowestBytes, bytes);
    collect?.({ type: 'minor' });
  }
}

function exposeCollector(): NodeJS.GCFunction | undefined {
  setFlagsFromString('--expose-gc');
  const collector = runInNewContext('globalThis.gc');
  setFlagsFromString('--no-expose-gc');
  return collector;
}
