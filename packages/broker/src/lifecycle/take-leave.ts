/**
 * The goodbye of a broker that closes: each client hears it once it has been sent all that would be lost
 * with the broker. Whoever calls this sees to it that nothing more is taken from clients meanwhile.
 */
import type { Clock } from '@godwit/runtime';
import type { Connection } from '../connection/connection.ts';
import { Phase } from '../connection/phase.ts';

/** Between two looks at those for whom something waits. */
const lookMs = 10;

/**
 * Resolves when all have been told.
 * @param patienceMs after which those are told, too, for whom something still waits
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

/** Its Receive Maximum holds back messages that are nowhere but in our memory. */
function isOwed({ phase, session }: Connection): boolean {
  return phase === Phase.open && session?.durable === null && session.queue.length > 0;
}
