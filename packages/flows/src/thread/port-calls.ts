/** Carries the calls of a `FlowPort` over a message channel. Each run of a flow has its own channel. */
import type { MessagePort } from 'node:worker_threads';
import type { ReadBatch } from '@godwit/broker';
import type { FlowPort } from '../run/flow-port.ts';

interface Call {
  readonly id: number;
  readonly method: keyof FlowPort;
  readonly args: unknown[];
}

interface Answer {
  readonly id: number;
  readonly value?: unknown;
  readonly error?: string;
}

/** In the broker's thread: answers the calls that arrive on `channel`. */
export function answerCalls(channel: MessagePort, port: FlowPort, stop: AbortSignal): void {
  stop.addEventListener('abort', () => channel.postMessage('stop'));
  const answer = async ({ id, method, args }: Call): Promise<void> => {
    try {
      const value: unknown = await Reflect.apply(port[method], port, args);
      const isRead = method === 'read' || method === 'collect';
      const batches = isRead && value !== null ? ([value].flat() as ReadBatch[]) : [];
      channel.postMessage(
        { id, value },
        batches.map(({ bytes }) => bytes.buffer),
      );
    } catch (error) {
      channel.postMessage({ id, error: (error as Error).message });
    }
  };
  channel.on('message', (call: Call) => void answer(call));
}

/** In the worker: the port behind `channel`, and the signal that stops the run. */
export function callThrough(channel: MessagePort): { port: FlowPort; stop: AbortSignal } {
  const waiting = new Map<number, PromiseWithResolvers<unknown>>();
  const stopping = new AbortController();
  let nextId = 0;
  channel.on('message', (answer: Answer | 'stop') => {
    if (answer === 'stop') return stopping.abort();
    const { resolve, reject } = waiting.get(answer.id)!;
    waiting.delete(answer.id);
    return answer.error === undefined ? resolve(answer.value) : reject(new Error(answer.error));
  });
  const call = (method: keyof FlowPort, ...args: unknown[]): Promise<unknown> => {
    const answered = Promise.withResolvers();
    nextId += 1;
    channel.postMessage({ id: nextId, method, args } satisfies Call);
    waiting.set(nextId, answered);
    return answered.promise;
  };
  const port = new Proxy({} as FlowPort, {
    get: (_, method: keyof FlowPort) => call.bind(null, method),
  });
  return { port, stop: stopping.signal };
}
