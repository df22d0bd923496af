/**
 * Messages for which the log had no room when some of their receivers had them already, and whose
 * publishers cannot be told: those before 5.0, and wills. Each is offered again until it is stored.
 */
import type { Message } from '../message/message.ts';
import type { Retained } from '../retained/retained.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import type { Acceptor } from './acceptor.ts';
import type { DurableSession } from './durable-session.ts';

interface LateContext {
  readonly clock: SteadyClock;
  readonly retained: Retained;
}

export class LateMessages {
  readonly #context: LateContext;
  readonly #acceptor: Acceptor;
  readonly #room: (waiter: object) => Promise<void>;
  /** Those with QoS 2 whose publishers may come again with them, and wait for this then. */
  readonly #coming: Map<string, Promise<boolean>>;

  /** @param room resolves when the log may have room again */
  constructor(context: LateContext, acceptor: Acceptor, room: (waiter: object) => Promise<void>) {
    this.#context = context;
    this.#acceptor = acceptor;
    this.#room = room;
    this.#coming = new Map();
  }

  /**
   * Stores the message that the acceptor has just refused, for the same sessions.
   * @param isWanted asked before each try
   * @returns false when it is not any more
   */
  store(message: Message, isWanted: () => boolean): Promise<boolean> {
    return this.#store(message, isWanted, null, 0);
  }

  /**
   * The same for a QoS 2 message, as long as its publisher's session lasts: passed on anew when the
   * client comes again with it, it would go twice to those who have it.
   */
  storeOf(publisher: DurableSession, packetId: number, message: Message): Promise<boolean> {
    const key = keyOf(publisher, packetId);
    const isWanted = (): boolean => !publisher.isOver;
    const stored = this.#store(message, isWanted, publisher, packetId).finally(() => {
      this.#coming.delete(key);
    });
    this.#coming.set(key, stored);
    return stored;
  }

  /** Settles when that message is stored or given up; undefined for any other. */
  coming(publisher: DurableSession, packetId: number): Promise<boolean> | undefined {
    return this.#coming.get(keyOf(publisher, packetId));
  }

  async #store(
    message: Message,
    isWanted: () => boolean,
    publisher: DurableSession | null,
    packetId: number,
  ): Promise<boolean> {
    const { retained, clock } = this.#context;
    const kept = message.kept();
    const offer = this.#acceptor.refused(kept, kept.retain, publisher, packetId);
    do {
      await this.#room(kept);
      if (!isWanted()) return false;
    } while (!offer());
    if (kept.retain) retained.put(kept, Math.floor(clock.calendarMs() / 1000));
    return true;
  }
}

function keyOf(publisher: DurableSession, packetId: number): string {
  return `${publisher.number}/${packetId}`;
}
