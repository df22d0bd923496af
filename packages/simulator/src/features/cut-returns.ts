/**
 * Counts the processes that have died just after they took jobs back from a worker. A return is a copy
 * and then a mark, so such a death may leave a job in both places.
 */
import type { Life } from '../world/life.ts';
import type { World } from '../world/world.ts';

/** Upper bound on the time from a return to its durable mark, on a healthy disk that syncs at once. */
const markMs = 2000;

interface Returns {
  readonly count: number;
  /** The true time from which the marks of these returns are durable. */
  readonly markedAtMs: number;
}

export class CutReturns {
  readonly #world: World;
  readonly #returns = new Map<Life, Returns>();
  #count = 0;

  constructor(world: World) {
    this.#world = world;
  }

  /** Call it several times a second, because it finds the returns by their counter. */
  count(): number {
    const { machines, clock, config, isWell } = this.#world;
    const { syncIntervalMs = 0, autosaveSeconds = 0 } = config.storage;
    const nowMs = clock.monotonicMs();
    const markedAtMs = nowMs + markMs + syncIntervalMs + 1000 * autosaveSeconds;
    const lives = machines.flatMap(({ life }) => life ?? []);
    for (const life of new Set([...lives, ...this.#returns.keys()])) {
      const count = life.server.broker.metrics.messagesReassigned;
      const before = this.#returns.get(life) ?? { count: 0, markedAtMs: 0 };
      const isOpen = count > before.count || nowMs < before.markedAtMs;
      if (!lives.includes(life)) {
        this.#returns.delete(life);
        if (isOpen) this.#count += 1;
      } else if (count > before.count || (isOpen && !isWell)) {
        this.#returns.set(life, { count, markedAtMs });
      } else this.#returns.set(life, before);
    }
    return this.#count;
  }
}
