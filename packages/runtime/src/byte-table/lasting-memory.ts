/**
 * Memory for long-lived data. V8 collects garbage whenever ordinary buffers have grown by some tens
 * of MB, which is ten times a second while a table fills. It does not count shared buffers, so it
 * has to be prompted to collect those that were released.
 */

/** Below this the count does no harm. */
const countedBytesMax = 65_536;
/** Given up memory of this size is worth a collection. */
const reasonBytes = 64 * 1024 ** 2;

let givenUp = 0;

/** Memory of `bytes`, all 0, for a few large tables. */
export function lastingMemory(bytes: number): ArrayBufferLike {
  return bytes > countedBytesMax ? new SharedArrayBuffer(bytes) : new ArrayBuffer(bytes);
}

/** So many bytes of it are not needed any more. */
export function giveUpMemory(bytes: number): void {
  givenUp += bytes;
  if (givenUp < reasonBytes) return;
  givenUp = 0;
  // Nothing touches it, so it takes no memory; but it is counted, and more than V8 lets pass.
  new ArrayBuffer(2 * reasonBytes);
}
