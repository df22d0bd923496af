/** Logs full queues, full memory and full storage. */
import type { Hooks } from '@godwit/broker';
import type { Clock } from '@godwit/runtime';
import type { FrequentLog } from './frequent-log.ts';

const queueTexts = {
  'nearly-full': "a session's queue is 80 % full",
  full: `a session's queue is full; messages are dropped or refused (delivery.queueFullPolicy); "godwit ctl limits" names the limit`,
} as const;

const memoryText =
  'the memory budget (limits.memoryBudgetBytes) is exhausted for these kinds of data; see "godwit ctl status"';
const fullText =
  'storage is full (the disk, the database of storage.url, or storage.bytesMax); nothing new can be stored; retained QoS 0 values are delivered, and stored later';
/** The log names a refused holder of memory once in this time. */
const memoryRepeatMs = 600_000;

export function storageWarnings(
  log: FrequentLog,
  clock: Clock,
): Pick<Hooks, 'onQueueAlarm' | 'onMemoryFull' | 'onStorageHealth'> {
  /** The line for the end of the storage's present trouble; null if it has none. */
  let recoveryText: string | null = null;
  const quietUntilMs = new Map<string, number>();
  return {
    onQueueAlarm: ({ level, ...fields }) => log.write('warn', queueTexts[level], fields),
    onMemoryFull(holders) {
      const nowMs = clock.monotonicMs();
      if (holders.every(holder => nowMs < (quietUntilMs.get(holder) ?? nowMs))) return;
      for (const holder of holders) quietUntilMs.set(holder, nowMs + memoryRepeatMs);
      log.write('warn', memoryText, { holders: holders.join(',') });
    },
    onStorageHealth(health, cause) {
      if (health === 'ready' && recoveryText !== null) {
        log.write('info', recoveryText, {});
        recoveryText = null;
      } else if (health !== 'failed' && cause !== undefined) {
        log.write('warn', 'storage waits, and will go on by itself', { error: cause.message });
        recoveryText = 'storage works again';
      } else if (health === 'full' && recoveryText === null) {
        log.write('warn', fullText, {});
        recoveryText = 'storage has free space again';
      }
    },
  };
}
