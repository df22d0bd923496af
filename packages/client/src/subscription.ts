/** A granted subscription as its user sees it. Types only; `Inbox` is what stands behind it. */
import type { QoS } from '@godwit/protocol/client';
import type { Awaitable, CallOptions, EachOptions } from './call-options.ts';
import type { Message } from './message.ts';

/**
 * The messages of one `subscribe`, in order, to be iterated or handed to {@link Subscription.each}.
 *
 * ```ts
 * for await (const message of subscription) console.log(message.topic, message.text());
 * ```
 * Asking for the next message acknowledges the one before. Leaving the loop neither unsubscribes
 * nor acknowledges: the message at hand comes again in the next loop, unless it was answered.
 * Iteration ends after `unsubscribe` or the client's `close`. It goes on over connections; when the
 * client gives up, or the server refuses to renew the subscription, it throws that error, after the
 * messages that had come.
 */
export interface Subscription extends AsyncIterable<Message, undefined>, AsyncDisposable {
  /** The filters that the server grants, as they were given, with their QoS. */
  readonly granted: ReadonlyMap<string, QoS>;
  /** The filters that the server refused, now or when renewing, with the reason code of each. */
  readonly refused: ReadonlyMap<string, number>;
  /**
   * Messages that were not read in time: of QoS 0, beyond the bounds of the subscription; of QoS 1
   * and 2, beyond `receiveMaximum` when the server had lost the session.
   */
  readonly dropped: number;
  /**
   * Calls `handle` for each message, one at a time or `concurrency` of them, and acknowledges it
   * when the call has returned. Resolves when the subscription has ended.
   * @throws what `handle` threw, unless `onError` decides otherwise; the message comes again
   * @throws MqttError when the client gave up, or the subscription was lost
   */
  each(
    handle: (message: Message) => Awaitable<void>,
    options?: EachOptions<Message>,
  ): Promise<void>;
  [Symbol.asyncIterator](): AsyncIterableIterator<Message, undefined>;
  /**
   * The messages as a web stream. A read asks for the next message, as a loop would, and so
   * acknowledges the one before; cancelling the stream leaves, and does not unsubscribe.
   */
  toReadable(): ReadableStream<Message>;
  /**
   * Ends the subscription; messages that nobody read are given back as not accepted (0x83). Any
   * further call does nothing.
   * @throws MqttError when the call ended early; the subscription has ended here all the same
   */
  unsubscribe(options?: CallOptions): Promise<void>;
  /** As `unsubscribe`, but waits for no new connection to tell the server: that happens later. */
  [Symbol.asyncDispose](): Promise<void>;
}
