/**
 * Leaves the released entries out of a batch that has waited in memory. The entries of a record have
 * consecutive positions, so each run of held entries becomes a batch of its own.
 */
import { SHRUNK_BATCH_MAX } from '../log/log-writer.ts';
import { AcceptBatch } from './accept-batch.ts';
import { placeInBatch } from './accept-store.ts';
import type { EntryIndex } from './entry-index.ts';

/**
 * Returns the batches that replace `batch`, and points the index at them. The last one ends at the
 * same position, and may be empty. A batch that is mostly held stays whole, as a single write.
 */
export function heldRuns(batch: AcceptBatch, index: EntryIndex): AcceptBatch[] {
  const held: number[] = [];
  let heldBytes = 0;
  for (let position = batch.first; position <= batch.last; position += 1) {
    if (Number.isNaN(index.addressOf(position))) continue;
    held.push(position);
    heldBytes += index.lengthOf(position);
  }
  const isMostlyHeld = 2 * heldBytes > batch.writer.bodyBytes;
  if (held.length === batch.count || (isMostlyHeld && !batch.hasHoles)) return [batch];
  const runs: AcceptBatch[] = [];
  const runAt = (position: number): AcceptBatch => {
    const previous = runs.at(-1);
    if (previous?.last === position - 1) return previous;
    previous?.writer.seal();
    const run = new AcceptBatch(position, previous?.writer ?? null);
    run.part = 'early';
    runs.push(run);
    return run;
  };
  for (const position of held) {
    const length = index.lengthOf(position);
    const bytes = batch.writer.view(placeInBatch(index.addressOf(position)), length);
    index.move(position, placeInBatch(runAt(position).add(bytes, 0, length)));
  }
  runAt(batch.last + 1).part = 'last';
  return runs;
}

/**
 * Returns a copy of a full batch in which the released entries are empty, and points the index at it.
 * Returns the batch itself if that would leave too little room.
 */
export function shrunk(batch: AcceptBatch, index: EntryIndex): AcceptBatch {
  if (batch.count > SHRUNK_BATCH_MAX.items) return batch;
  const entries = Array.from({ length: batch.count }, (_, offset) => {
    const position = batch.first + offset;
    const address = index.addressOf(position);
    if (Number.isNaN(address)) return null;
    return batch.writer.view(placeInBatch(address), index.lengthOf(position));
  });
  const heldBytes = entries.reduce((sum, bytes) => sum + (bytes?.length ?? 0), 0);
  if (heldBytes > SHRUNK_BATCH_MAX.bytes) return batch;
  const copy = new AcceptBatch(batch.first, null);
  copy.hasHoles = true;
  for (const bytes of entries) {
    const at = copy.add(bytes ?? new Uint8Array(), 0, bytes?.length ?? 0);
    if (bytes !== null) index.move(copy.last, placeInBatch(at));
  }
  return copy;
}
