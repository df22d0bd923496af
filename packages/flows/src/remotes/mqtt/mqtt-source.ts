/** Subscribes at another MQTT broker, in a session that outlives the connection. */
import type { Message, SubscribeInit, Subscription } from '@godwit/client';
import type { FlowContext, RemoteConfig, Source } from '../remote.ts';
import { connectInTurn } from '../several-servers.ts';
import { type ReceivedRecord, SourceBuffer } from '../source-buffer.ts';
import { Silence, withTimeout } from '../waiting.ts';
import { connectMqtt, isShared, MqttConnection, mqttError } from './mqtt-connection.ts';

export function openMqttSource(
  remote: RemoteConfig,
  filter: string,
  flow: FlowContext,
): Promise<Source> {
  return connectMqtt(remote, flow, 'source', async connection => {
    try {
      const subscription = await withTimeout(flow, () => subscribe(connection, filter, flow));
      return sourceOf(connection, subscription, flow);
    } catch (error) {
      await (error instanceof Silence ? connection.close() : connection.leave(flow));
      throw mqttError(error);
    }
  });
}

/** Ends the flow's session, or only its subscription if other flows read in that session. */
export async function endMqttSession(
  remote: RemoteConfig,
  filter: string,
  flow: FlowContext,
): Promise<void> {
  const isInUse = isShared(remote) && flow.hasSource === true;
  const connection = await connectInTurn(remote.urls, url =>
    new MqttConnection(remote, url, flow, isInUse).ready(),
  );
  try {
    if (isInUse) await withTimeout(flow, () => connection.client.unsubscribe(filter));
  } finally {
    await connection.close();
  }
}

async function subscribe(
  connection: MqttConnection,
  filter: string,
  { previousPlace, isFirstRead, qos = connection.qos }: FlowContext,
): Promise<Subscription> {
  const { client, isBridge } = connection;
  // A new gateway continues the session of the old one, but lacks its retained messages.
  const retainHandling = isFirstRead || isBridge ? 0 : 1;
  const options: SubscribeInit =
    client.protocolVersion === 5
      ? { noLocal: !filter.startsWith('$share/'), retainAsPublished: true, retainHandling }
      : {};
  // The session's queued messages follow CONNACK at once, so the subscription must exist by then.
  const subscribing = client.subscribe(filter, { ...options, qos, ack: 'manual' });
  // If the connection fails, both calls do, and `ready` has the advice that fits a flow.
  subscribing.catch(() => {});
  await connection.ready();
  const subscription = await subscribing;
  if (previousPlace !== undefined && previousPlace !== filter)
    await client.unsubscribe(previousPlace);
  return subscription;
}

function sourceOf(
  connection: MqttConnection,
  subscription: Subscription,
  flow: FlowContext,
): Source {
  const buffer = new SourceBuffer<ReceivedRecord<Message>>(flow);
  const { client } = connection;
  // Plain MQTT 3 sets the retain flag only on the stored values that each SUBSCRIBE brings, so passing the
  // flag on would keep those values for ever. A session that goes on has had them already.
  const hasHadRetained =
    client.server?.sessionPresent === true && flow.previousPlace === undefined && !flow.isFirstRead;
  const convert = (message: Message): ReceivedRecord<Message> | null => {
    const record = toRecord(message, flow);
    if (client.protocolVersion === 5 || connection.isBridge || !message.retain) return record;
    if (!hasHadRetained) return { ...record, retain: false };
    message.ack();
    return null;
  };
  buffer
    .fill(subscription, convert, isFull => connection.setPaused(isFull))
    .catch(error => buffer.fail(mqttError(error)));
  let dropped = 0;
  return {
    read: () => buffer.read(),
    async done(records: readonly ReceivedRecord<Message>[]) {
      for (const { message } of records) message.ack();
      if (subscription.dropped > dropped) flow.onDropped?.(subscription.dropped - dropped);
      dropped = subscription.dropped;
    },
    close() {
      buffer.close();
      // Only a new connection brings the unacknowledged messages again, so a shared one ends too.
      return connection.close();
    },
  };
}

function toRecord(message: Message, flow: FlowContext): ReceivedRecord<Message> {
  const { topic, payload, retain, expiryMs } = message;
  const properties = {
    payloadFormatIndicator: message.payloadFormatIndicator,
    messageExpiryInterval: expiryMs === undefined ? undefined : expiryMs / 1000,
    contentType: message.contentType,
    responseTopic: message.responseTopic,
    correlationData: message.correlationData,
    userProperties: [...message.userProperties],
  };
  const qos = flow.qos === undefined ? undefined : message.qos;
  return { topic, payload, qos, retain, properties, message };
}
