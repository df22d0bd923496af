/** Works on the jobs of a Godwit broker's queue. */
import { checkInteger } from '@godwit/protocol/client';
import type { Awaitable, CallOptions } from '../call-options.ts';
import type { Client } from '../client.ts';
import { bytes, type Codec } from '../codec/codec.ts';
import type { Message } from '../message/message.ts';
import { Inbox } from '../receiving/inbox.ts';
import { checkedName, lastProperty } from './feed-names.ts';

export interface Job<T> {
  readonly topic: string;
  /** The decoded payload. */
  readonly value: T;
  /** 1 for the first attempt. */
  readonly attempt: number;
  readonly message: Message;
}

export interface WorkQueueOptions<T> extends CallOptions {
  /** Decodes `value`. A payload that it refuses fails the attempt. Default: the bytes as they are. */
  codec?: Codec<T>;
  /** Jobs handled at the same time. The queue's `inflightMax` bounds it. Default: 1. */
  concurrency?: number;
  /** Gets the exception of the handler or the codec. The job is refused in any case. */
  onError?(error: unknown, message: Message): void;
}

export interface QueueWorker extends AsyncDisposable {
  /** Resolves when the worker has ended, with the error if there was one. */
  readonly closed: Promise<unknown>;
  /** Takes no more jobs, and resolves when those that have arrived are finished. */
  stop(options?: CallOptions): Promise<void>;
}

/**
 * Calls `handle` for each job. The job is done when the call returns. If it throws, the broker
 * offers the job again later, and makes a dead letter of it after the last attempt. Disposing of
 * the worker refuses the jobs that it has not begun.
 *
 * ```ts
 * const worker = await workQueue(client, 'mail', job => send(job.value), { codec: json<Mail>() });
 * ```
 * @throws SubscribeError for an unknown queue, or without permission
 * @throws MqttError 'not-supported' before MQTT 5.0, which cannot refuse a job
 */
export async function workQueue<T = Uint8Array>(
  client: Client,
  name: string,
  handle: (job: Job<T>) => Awaitable<unknown>,
  { codec = bytes() as Codec<T>, concurrency, onError, ...call }: WorkQueueOptions<T> = {},
): Promise<QueueWorker> {
  const filter = `$queue/${checkedName(client, name)}`;
  if (concurrency !== undefined) checkInteger('concurrency', concurrency, 1, 65_535);
  const subscription = await client.subscribe(filter, { qos: 1, ...call });
  const work = async (message: Message): Promise<void> => {
    const { topic, payload } = message;
    const attempt = lastProperty(message, 'attempt');
    await handle({ topic, value: codec.decode(payload), attempt, message });
  };
  const refuse = (error: unknown, message: Message): 'nack' => {
    onError?.(error, message);
    return 'nack';
  };
  const closed = subscription
    .each(work, { concurrency, onError: refuse })
    .catch(async (error: unknown) => {
      await subscription[Symbol.asyncDispose]();
      return error;
    });
  return {
    closed,
    async stop(options) {
      // Ending the subscription at once would refuse the waiting jobs, and cost each an attempt.
      if (subscription instanceof Inbox) {
        await client.unsubscribe(filter, options);
        subscription.end();
        await closed;
      }
      await subscription.unsubscribe(options);
      await closed;
    },
    [Symbol.asyncDispose]: () => subscription[Symbol.asyncDispose](),
  };
}
