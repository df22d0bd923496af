/** Carries the calls of a `FlowPort` over a message channel. Each run of a flow has its own channel. */
import type { MessagePort } from 'node:worker_threads';
import type { ReadBatch } from '@godwit/broker';
import { PortCalls } from '@godwit/runtime/port-calls';
import type { FlowPort } from '../run/flow-port.ts';

/** In the broker's thread: answers the calls that arrive on `channel`. */
export function answerCalls(channel: MessagePort, port: FlowPort, stop: AbortSignal): void {
  const worker = new PortCalls<{ stop(): void }>(channel, port, (method, value) => {
    const isRead = method === 'read' || method === 'collect';
    const batches = isRead && value !== null ? ([value].flat() as ReadBatch[]) : [];
    return batches.map(({ bytes }) => bytes.buffer);
  });
  stop.addEventListener('abort', () => worker.tell('stop'));
}

/** In the worker: the port behind `channel`, and the signal that stops the run. */
export function callThrough(channel: MessagePort): { port: FlowPort; stop: AbortSignal } {
  const stopping = new AbortController();
  const broker = new PortCalls<FlowPort>(channel, { stop: () => stopping.abort() });
  const port = new Proxy({} as FlowPort, {
    get: (_, method: keyof FlowPort) => broker.call.bind(broker, method),
  });
  return { port, stop: stopping.signal };
}
