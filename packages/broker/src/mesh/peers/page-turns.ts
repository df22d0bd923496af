/**
 * Paces the pages of messages that other homes ask for. A page has at least one message of any
 * size, so many requests at once would otherwise pile up large answers on a link.
 */
import { Serializer } from '@godwit/runtime';
import type { PeerTable } from './peer-table.ts';

/** A page is large above this size, in bytes. */
const largePageBytes = 256 * 1024;
/** Upper bound on the wait for a turn, and on the wait for room. A request lasts over twice as long. */
const waitMsMax = 3000;
const checkMs = 5;

export class PageTurns {
  readonly #table: PeerTable;
  readonly #homes = new Map<string, { readonly turns: Serializer; wasLarge: boolean }>();

  constructor(table: PeerTable) {
    this.#table = table;
  }

  /** Whether a page that has been read can go to a home without a turn. */
  takes(home: string, bytes: number): boolean {
    // The page will soon be garbage, whether it is sent or dropped.
    this.#table.context.memory.allocated(bytes);
    return bytes <= largePageBytes || this.#hasRoom(home);
  }

  #hasRoom(home: string): boolean {
    return this.#table.peers.get(home)?.link?.isBacklogged !== true;
  }

  /**
   * Makes one page at a time for each home. After a large page, the next waits for room on the link.
   * @param make if `isLate`, it should return an empty page, because the request may soon time out
   */
  run(home: string, make: (isLate: boolean) => Promise<Uint8Array>): Promise<Uint8Array> {
    const { clock, memory } = this.#table.context;
    const state = this.#homes.get(home) ?? { turns: new Serializer(), wasLarge: false };
    const lateAtMs = clock.monotonicMs() + waitMsMax;
    this.#homes.set(home, state);
    return state.turns.run(async () => {
      if (state.wasLarge && clock.monotonicMs() >= lateAtMs) return await make(true);
      if (state.wasLarge) await this.#room(home);
      const page = await make(false);
      state.wasLarge = page.length > largePageBytes;
      memory.allocated(page.length);
      return page;
    });
  }

  async #room(home: string): Promise<void> {
    const { timers, context } = this.#table;
    const endMs = context.clock.monotonicMs() + waitMsMax;
    // The previous page has to reach the link first.
    await new Promise<void>(go => context.clock.defer(go));
    while (!this.#hasRoom(home) && context.clock.monotonicMs() < endMs)
      await new Promise<void>(go => timers.after(checkMs, go));
  }
}
