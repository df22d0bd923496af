/** Handles every message of an inbox with one function, several at a time if wanted. */
import { checkInteger, unspecifiedError } from '@godwit/protocol/client';
import type { Awaitable, EachOptions } from './call-options.ts';
import type { MqttError } from './errors.ts';
import type { Message } from './message.ts';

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
  /** Messages taken from the inbox and not handled yet, in order. */
  const unhandled = new Set<Message>();
  /** The latest call for each key. */
  const turns = new Map<unknown, Promise<void>>();
  let failure: { error: unknown } | undefined;
  let working = concurrency;

  const run = async (message: Message): Promise<void> => {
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
  };
  const runInTurn = async (message: Message): Promise<void> => {
    const key = keyBy!(message);
    const turn = (turns.get(key) ?? resolved).then(() => run(message));
    turns.set(key, turn);
    await turn;
    if (turns.get(key) === turn) turns.delete(key);
  };
  return new Promise((resolve, reject) => {
    const stop = (): void => {
      working -= 1;
      if (working > 0) return;
      if (!failure) resolve();
      else {
        if (!inbox.isManual) inbox.putBack([...unhandled]);
        reject(failure.error);
      }
    };
    const fail = (error: unknown): void => {
      failure ??= { error };
      inbox.cancel(reader);
      stop();
    };
    const work = async (message?: Message): Promise<void> => {
      if (!message) return stop();
      unhandled.add(message);
      try {
        // The handler must not run while the packet is being read.
        await resolved;
        await (keyBy ? runInTurn(message) : run(message));
        unhandled.delete(message);
        if (failure) stop();
        else inbox.read(reader);
      } catch (error) {
        fail(error);
      }
    };
    const reader: Reader = { resolve: message => void work(message), reject: fail };
    for (let count = 0; count < concurrency; count += 1) inbox.read(reader);
  });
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
