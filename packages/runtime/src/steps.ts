/** Long work that is written once as a generator, and runs either at once or in turns with other work. */
import type { DatelessClock } from './clock.ts';

/** Work that yields after each small step, and returns its result. */
export type Steps<T> = Generator<void, T, undefined>;

const stepsPerTurn = 100;

export function atOnce<T>(steps: Steps<T>): T {
  for (;;) {
    const next = steps.next();
    if (next.done) return next.value;
  }
}

/** Gives the event loop a turn after every hundred steps. */
export async function inTurns<T>(clock: DatelessClock, steps: Steps<T>): Promise<T> {
  for (let count = 1; ; count += 1) {
    const next = steps.next();
    if (next.done) return next.value;
    if (count % stepsPerTurn === 0) await new Promise<void>(go => clock.defer(go));
  }
}
