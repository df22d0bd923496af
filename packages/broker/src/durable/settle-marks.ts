/** Waits for the marks of the accept log, also while a full disk holds up its entries. */
import type { AcceptLog } from '@godwit/storage';

/** Calls `done` when all marks that were touched before are durable. */
export function settleMarks(log: AcceptLog, done: () => void): void {
  if (log.settleMarks === undefined) log.settle(done);
  else log.settleMarks(done);
}
