/**
 * Retries messages that found the log full after some receivers already had them. This is for
 * publishers that cannot be refused: clients before MQTT 5.0, and wills.
 */

import type { Message } from '../message/message.ts';
import type { Retained } from '../retained/retained.ts';
import type { OtherHomes } from '../routing/other-homes.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import type { Acceptor } from './acceptor.ts';
import type { DurableSession } from './durable-session.ts';
import type { UnstoredValues } from './unstored-values.ts';

interface LateContext {
  readonly clock: SteadyClock;
  readonly retained: Retained;
  readonly homes: OtherHomes | null;
}

export class LateMessages {
  readonly #context: LateContext;
  readonly #acceptor: Acceptor;
  readonly #unstored: UnstoredValues;
  readonly #room: (waiter: object) => Promise<void>;
  /** Pending QoS 2 messages by session and packet identifier. A resend waits for the promise. */
  readonly #coming: Map<string, Promise<boolean>>;

  /** @param room resolves when the log may have room again */
  constructor(
    context: LateContext,
    acceptor: Acceptor,
    unstored: UnstoredValues,
    room: (waiter: object) => Promise<void>,
  ) {
    this.#context = context;
    this.#acceptor = acceptor;
    this.#unstored = unstored;
    this.#room = room;
    this.#coming = new Map();
  }

  /**
   * Retries the message that the acceptor has just refused, for the same sessions.
   * @param isWanted is called before each attempt
   * @returns false if `isWanted` did
   */
  store(message: Message, isWanted: () => boolean): Promise<boolean> {
    return this.#store(message, isWanted, null, 0);
  }

  /**
   * Retries a refused QoS 2 message while its publisher's session lasts. Routing the client's
   * resend instead would deliver the message twice to some receivers.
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

  /** The pending retry of a QoS 2 message, if there is one. */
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
    const isRetained = kept.retain && !this.#context.homes?.keeps(kept.topic);
    const offer = this.#acceptor.refused(kept, isRetained, publisher, packetId);
    const { serial } = this.#unstored;
    do {
      await this.#room(kept);
      if (!isWanted()) return false;
    } while (!offer());
    // A value that has come meanwhile stays, and is stored behind this message.
    if (!kept.retain || this.#unstored.isNewerThan(kept.topic, serial)) return true;
    this.#unstored.delete(kept.topic);
    if (isRetained) retained.put(kept, Math.floor(clock.calendarMs() / 1000));
    return true;
  }
}

function keyOf(publisher: DurableSession, packetId: number): string {
  return `${publisher.number}/${packetId}`;
}
