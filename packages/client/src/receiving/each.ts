/** Handles every message of an inbox with one function, several at a time if wanted. */

import { checkInteger, unspecifiedError } from '@godwit/protocol/client';
import type { Awaitable, EachOptions } from '../call-options.ts';
import type { MqttError } from '../errors.ts';
import type { Message } from '../message/message.ts';
import { withResolvers } from '../portable.ts';

const resolved = /* @__PURE__ */ Promise.resolve();

/**
 * Calls `handle` for each message, then acknowledges it unless the inbox is manual. Resolves when
 * the inbox ends. One reader object serves all messages: most subscriptions are idle at any time,
 * and a promise per message would survive several garbage collections.
 * @throws the error that stopped `handle`; unhandled messages return to the inbox
 */
export function each(
  inbox: MessageSource,
  handle: (message: Message) => Awaitable<void>,
  { concurrency = 1, keyBy, onError }: EachOptions<Message>,
): Promise<void> {
  checkInteger('concurrency', concurrency, 1, 65_535);
  const ended = withResolvers<void>();
  /** Messages left unhandled after a failure. */
  const unhandled: [order: number, message: Message][] = [];
  /** For each key, resolves when its latest message has been handled. */
  const turns = new Map<unknown, PromiseWithResolvers<void>>();
  let failure: { error: unknown } | undefined;
  let working = concurrency;
  let taken = 0;

  const stop = (): void => {
    working -= 1;
    if (working > 0) return;
    if (!failure) ended.resolve();
    else {
      unhandled.sort((a, b) => a[0] - b[0]);
      if (!inbox.isManual) inbox.putBack(unhandled.map(entry => entry[1]));
      ended.reject(failure.error);
    }
  };
  const fail = (error: unknown): void => {
    failure ??= { error };
    inbox.cancel(reader);
    stop();
  };
  // One async function does it all, because each further one costs a promise per message.
  const work = async (message: Message, order: number): Promise<void> => {
    const turn = keyBy && withResolvers<void>();
    // The handler must not run while the packet is being read.
    await resolved;
    try {
      const key = keyBy?.(message);
      if (turn) {
        const previous = turns.get(key);
        turns.set(key, turn);
        await previous?.promise;
      }
      if (failure) throw failure.error;
      try {
        await handle(message);
        if (!inbox.isManual) message.ack();
      } catch (error) {
        const verdict = onError?.(error, message);
        if (verdict === 'ack' || verdict === 'abandon') message[verdict]();
        else if (verdict === 'nack') message.nack(unspecifiedError);
        else throw error;
      }
      if (turn && turns.get(key) === turn) turns.delete(key);
      if (failure) stop();
      else inbox.read(reader);
    } catch (error) {
      unhandled.push([order, message]);
      fail(error);
    }
    turn?.resolve();
  };
  const reader: Reader = {
    resolve: message => (message ? void work(message, taken++) : stop()),
    reject: fail,
  };
  for (let count = 0; count < concurrency; count += 1) inbox.read(reader);
  return ended.promise;
}

/** A consumer of messages. It is called once for each `read`. */
export interface Reader {
  /** Gets the next message, or nothing when reading has ended. */
  resolve(message?: Message): void;
  reject(error: MqttError): void;
}

/** The part of an `Inbox` that `each` uses. */
interface MessageSource {
  readonly isManual: boolean;
  read(reader: Reader): void;
  cancel(reader: Reader): void;
  putBack(messages: readonly Message[]): void;
}
