/**
 * Handles SIGINT and SIGTERM: the first signal requests a stop, and a later one forces it. Signals
 * in quick succession count once, because Ctrl-C arrives both from the terminal and through npm or
 * the launcher.
 */
import type { EventEmitter } from 'node:events';
import { type Clock, systemClock } from '@godwit/runtime';

const signals = ['SIGINT', 'SIGTERM'] as const;
const repeatedMs = 500;

/**
 * @param onStop called on the first signal
 * @param onForce called on a later signal
 * @returns a function that removes the handlers
 */
export function onStopSignals(
  onStop: (signal: string) => void,
  onForce: () => void,
  clock: Clock = systemClock,
  source: EventEmitter = process,
): () => void {
  let stoppedAt: number | undefined;
  const listener = (signal: string): void => {
    if (stoppedAt === undefined) {
      stoppedAt = clock.monotonicMs();
      onStop(signal);
    } else if (clock.monotonicMs() - stoppedAt > repeatedMs) onForce();
  };
  for (const signal of signals) source.on(signal, listener);
  return () => {
    for (const signal of signals) source.off(signal, listener);
  };
}
