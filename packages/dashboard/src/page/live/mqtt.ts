/**
 * The dashboard's MQTT connection over WebSocket, as the signed-in user. The first subscription or
 * publish loads the client library and connects.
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
  const { connect } = await import('./mqtt-client.ts');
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

// Signing out closes the connection.
effect(() => {
  if (me.value !== null) return;
  void opening?.then(client => client.close()).catch(() => {});
});

/**
 * Subscribes to `filter`, delivering retained messages first.
 *
 * @returns a function that unsubscribes
 * @throws MqttError if the broker refuses the filter or is unreachable
 */
export async function follow(
  filter: string,
  onMessage: (message: Message) => void,
  init: SubscribeInit = {},
): Promise<() => void> {
  if (/^\$(queue|share)\//.test(filter)) {
    const advice = 'Watch the topics themselves instead.';
    throw new Error(
      `This filter would take messages away from the clients that wait for them. ${advice}`,
    );
  }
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
