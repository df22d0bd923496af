/**
 * Disconnects clients at shutdown, each once it has been sent the messages that exist only in
 * memory. The caller must stop accepting messages first.
 */
import type { Clock } from '@godwit/runtime';
import type { Connection } from '../connection/connection.ts';
import { Phase } from '../connection/phase.ts';

/** How often the remaining queues are checked. */
const lookMs = 10;

/**
 * Resolves when `tell` has been called for every connection.
 * @param patienceMs after this time, clients are disconnected even if they have queued messages
 */
export async function takeLeave(
  connections: readonly Connection[],
  clock: Clock,
  patienceMs: number,
  tell: (connection: Connection) => void,
): Promise<void> {
  const lastMs = clock.monotonicMs() + patienceMs;
  let waiting = connections;
  for (;;) {
    const isLast = clock.monotonicMs() >= lastMs;
    waiting = waiting.filter(connection => {
      if (!isLast && isOwed(connection)) return true;
      tell(connection);
      return false;
    });
    if (waiting.length === 0) return;
    await new Promise<void>(next => clock.after(lookMs, next));
  }
}

/** Whether the client has queued messages that would be lost with the broker. */
function isOwed({ phase, session }: Connection): boolean {
  return phase === Phase.open && session?.durable === null && session.queue.length > 0;
}
