/**
 * The dashboard's own MQTT connection, over WebSocket, as whoever is signed in. It is there once
 * something is followed or published; the client library is fetched then.
 */
import type { Client, Message, PublishInit, SubscribeInit } from '@godwit/client';
import { systemClock, systemRandom } from '@godwit/runtime';
import { effect } from '@preact/signals';
import { me } from '../session.ts';

/** Reason code of PUBACK and PUBREC. */
const noSubscribers = 0x10;

let opening: Promise<Client> | undefined;

function connected(): Promise<Client> {
  opening ??= open().catch(error => {
    opening = undefined;
    throw error;
  });
  return opening;
}

async function open(): Promise<Client> {
  const [{ connect }] = await Promise.all([
    import('@godwit/client'),
    // What goes wrong is shown to people.
    import('@godwit/client/explain'),
  ]);
  const url = new URL('api/v1/mqtt', location.href);
  url.protocol = url.protocol === 'https:' ? 'wss:' : 'ws:';
  url.hash = '';
  const random = Array.from(systemRandom.bytes(6), byte => byte.toString(16).padStart(2, '0'));
  const clientId = `${me.peek()?.clientIdPrefix ?? ''}${random.join('')}`;
  // The default clock starts a worker, which the page's security policy forbids.
  const client = await connect(url.href, { clientId, clock: systemClock, timeoutMs: 10_000 });
  void client.closed.then(() => {
    opening = undefined;
  });
  return client;
}

// Whoever signs out takes the connection along.
effect(() => {
  if (me.value !== null) return;
  void opening?.then(client => client.close()).catch(() => {});
});

/**
 * Hands over what is published to `filter` from now on, after what is retained.
 *
 * @returns a function that ends it
 * @throws MqttError when the broker refuses the filter, or cannot be reached
 */
export async function follow(
  filter: string,
  onMessage: (message: Message) => void,
  init: SubscribeInit = {},
): Promise<() => void> {
  const client = await connected();
  const subscription = await client.subscribe(filter, { ...init, timeoutMs: 10_000 });
  void subscription.each(async message => onMessage(message)).catch(() => {});
  return () => void subscription.unsubscribe().catch(() => {});
}

/** @returns whether anybody got it, as far as the broker tells @throws PublishError */
export async function publish(topic: string, payload: string, init: PublishInit): Promise<boolean> {
  const client = await connected();
  const { reasonCode } = await client.publish(topic, payload, { ...init, timeoutMs: 10_000 });
  return reasonCode !== noSubscribers;
}
