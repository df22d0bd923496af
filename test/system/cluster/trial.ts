/** What the trials of a cluster have in common. */
import { deepEqual, ok } from 'node:assert/strict';
import { systemClock as clock } from '@godwit/runtime';
import { connect } from 'mqtt';
import type { Machine } from './machine.ts';
import { clientOf, type Site, until } from './site.ts';

/** Trials by name. Each gets a site on which nothing runs yet, and rejects when it fails. */
export type Trials = Readonly<Record<string, (site: Site) => Promise<void>>>;

/** Prints how long `work` took. The bound is enforced with `--timed` only: it needs an idle machine. */
export async function within<T>(seconds: number, what: string, work: Promise<T>): Promise<T> {
  const startMs = clock.monotonicMs();
  const result = await work;
  const taken = (clock.monotonicMs() - startMs) / 1000;
  console.log(`${what} after ${taken.toFixed(1)} s (bound: ${seconds} s)`);
  ok(taken <= seconds || !process.argv.includes('--timed'), `${what} too late`);
  return result;
}

/** Leaves QoS 2 messages in the queue of the durable session `reader`. */
export async function queue(machine: Machine, ...messages: string[]): Promise<void> {
  const reader = await until('the reader is connected', () =>
    clientOf(machine, { clientId: 'reader' }),
  );
  await reader.subscribeAsync('queued', { qos: 2 });
  await reader.endAsync();
  const writer = await clientOf(machine);
  for (const message of messages) await writer.publishAsync('queued', message, { qos: 2 });
  await writer.endAsync();
}

/** Checks that exactly `messages` wait for `reader`, in order, and that it is still subscribed. */
export async function expectQueued(machine: Machine, ...messages: string[]): Promise<void> {
  const received: string[] = [];
  const session = { clientId: 'reader', clean: false, properties: { sessionExpiryInterval: 600 } };
  const reader = connect(`mqtt://${machine.host}`, { protocolVersion: 5, ...session });
  reader.on('error', () => {}).on('message', (_, payload) => received.push(String(payload)));
  reader.publish('queued', 'end', { qos: 2 });
  await until('the queue is read', () => received.includes('end'));
  // The answer shows that the broker has our last PUBCOMP.
  await reader.subscribeAsync('queued', { qos: 2 });
  await reader.endAsync();
  deepEqual(received, [...messages, 'end']);
}
