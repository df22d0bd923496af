/**
 * The dashboard's MQTT connection over WebSocket, as the signed-in user. The first subscription or
 * publish loads the client library and connects.
 */
import type { Client, Message, PublishInit, SubscribeInit } from '@godwit/client';
import { systemClock, systemRandom } from '@godwit/runtime';
import { batch, effect, type Signal, signal } from '@preact/signals';
import { me } from '../session.ts';

/** Reason code of PUBACK and PUBREC. */
const noSubscribers = 0x10;

/** Counts the returns of the connection. The page may have missed messages before each. */
export const reconnects: Signal<number> = signal(0);

/** Counts the connections that the broker has ended for good, each with all its subscriptions. */
export const closures: Signal<number> = signal(0);

/** Who published a message, and with which flags. The page itself gets everything at QoS 0. */
export interface Origin {
  /** A client identifier; '' if the broker, its API or a flow has published, or if it is unknown. */
  readonly publisher: string;
  readonly qos: number;
  readonly retain: boolean;
}

/** Reads the user property that the broker puts before the publisher's own. */
export function originOf({ userProperties: [first], qos, retain }: Message): Origin {
  return first?.[0] === '$origin' ? JSON.parse(first[1]) : { publisher: '', qos, retain };
}

/** The user properties that the publisher has set. */
export function ownProperties({ userProperties }: Message): Message['userProperties'] {
  return userProperties[0]?.[0] === '$origin' ? userProperties.slice(1) : userProperties;
}

/** The properties with which a message can be published again. They keep no packet in memory. */
export function propertiesOf(message: Message): PublishInit {
  const { contentType, responseTopic, correlationData, payloadFormatIndicator, expiryMs } = message;
  return {
    contentType,
    responseTopic,
    correlationData: correlationData?.slice(),
    payloadFormatIndicator,
    expiryMs,
    userProperties: ownProperties(message),
  };
}

/** The connection is down, so the page misses messages. */
export const isInterrupted: Signal<boolean> = signal(false);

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
  const url = new URL('api/v1/mqtt?origin=true', location.href);
  url.protocol = url.protocol === 'https:' ? 'wss:' : 'ws:';
  url.hash = '';
  const random = Array.from(systemRandom.bytes(6), byte => byte.toString(16).padStart(2, '0'));
  const clientId = `${me.peek()?.clientIdPrefix ?? ''}${random.join('')}`;
  // The default clock starts a worker, which the page's security policy forbids.
  const client = await connect(url.href, { clientId, clock: systemClock, timeoutMs: 10_000 });
  client.on('down', () => {
    isInterrupted.value = true;
  });
  client.on('up', () => {
    isInterrupted.value = false;
    reconnects.value += 1;
  });
  void client.closed.then(() => {
    opening = undefined;
    isInterrupted.value = false;
    if (me.peek() === null) return;
    // The pages subscribe again, which opens a new connection.
    batch(() => {
      closures.value += 1;
      reconnects.value += 1;
    });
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
export async function publish(
  topic: string,
  payload: string | Uint8Array,
  init: PublishInit,
): Promise<boolean> {
  const client = await connected();
  const { reasonCode } = await client.publish(topic, payload, { ...init, timeoutMs: 10_000 });
  return reasonCode !== noSubscribers;
}
