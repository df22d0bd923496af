/** Subscribes at another MQTT broker, in a session that outlives the connection. */
import type { Message, SubscribeInit, Subscription } from '@godwit/client';
import { sleep } from '@godwit/runtime';
import type { FlowContext, RemoteConfig, Source, SourceRecord } from '../remote.ts';
import { connectInTurn } from '../several-servers.ts';
import { type ReceivedRecord, SourceBuffer } from '../source-buffer.ts';
import { Silence, withTimeout } from '../waiting.ts';
import { connectMqtt, isShared, MqttConnection, mqttError } from './mqtt-connection.ts';
import { isExactlyOnce } from './site-marks.ts';
import { type Intake, StateMirror } from './state-mirror.ts';
import { answersQuestions, checkRight, forbiddenError } from './state-questions.ts';

/** A record that a comparison has made has no message. */
type Received = ReceivedRecord<Message | null>;

/** What one connection of a source reads. */
interface Reading {
  readonly filter: string;
  readonly flow: FlowContext;
  readonly mirror: StateMirror | null;
  /** SUBSCRIBE asks for all retained messages, even if the session has the subscription already. */
  readonly wantsAll: boolean;
}

/** A centre is asked this often whether the flow still has the right to its subscription. */
const rightCheckMs = 60_000;
const pollMs = 20;

export async function openMqttSource(
  remote: RemoteConfig,
  filter: string,
  flow: FlowContext,
): Promise<Source> {
  const mirror = await StateMirror.open(flow);
  // A new gateway continues the session of the old one, but lacks its retained messages.
  const wantsAll = flow.isFirstRead === true || (mirror !== null && !isExactlyOnce(remote.urls[0]));
  const reading = { filter, flow, mirror, wantsAll };
  return (await open(remote, reading)) ?? (await open(remote, { ...reading, wantsAll: true }))!;
}

/** Null if the remote turns out to be a centre that cannot compare retained values. */
function open(remote: RemoteConfig, reading: Reading): Promise<Source | null> {
  const { flow, mirror, wantsAll } = reading;
  return connectMqtt(remote, flow, 'source', async connection => {
    try {
      const subscription = await withTimeout(flow, () => subscribe(connection, reading));
      if (mirror === null || wantsAll || answersQuestions(connection.client))
        return sourceOf(connection, subscription, reading);
      await connection.close();
      return null;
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
  { filter, flow, wantsAll }: Reading,
): Promise<Subscription> {
  const { client, isBridge } = connection;
  const { previousPlace, qos = connection.qos } = flow;
  const retainHandling = wantsAll || isBridge ? 0 : 1;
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
  if (subscription.suspended?.size) {
    // On a connection that other flows keep open, nobody would acknowledge the subscription's messages.
    if (connection.isShared) await subscription.unsubscribe();
    throw forbiddenError(filter);
  }
  return subscription;
}

function sourceOf(
  connection: MqttConnection,
  subscription: Subscription,
  reading: Reading,
): Source {
  const { flow, mirror, wantsAll } = reading;
  const buffer = new SourceBuffer<Received>(flow);
  const { client } = connection;
  const closed = new AbortController();
  // Plain MQTT 3 sets the retain flag only on the stored values that each SUBSCRIBE brings, so passing the
  // flag on would keep those values for ever. A session that goes on has had them already.
  const hasHadRetained =
    client.server?.sessionPresent === true && flow.previousPlace === undefined && !flow.isFirstRead;
  const recordOf = (message: Message): Received | null => {
    const record = toRecord(message, flow);
    if (mirror !== null) return mirror.take(record);
    if (client.protocolVersion === 5 || connection.isBridge || !message.retain) return record;
    return hasHadRetained ? null : { ...record, retain: false };
  };
  const convert = (message: Message): Received | null => {
    const record = connection.arrivals?.isQueued(message, flow.name) ? null : recordOf(message);
    if (record === null) message.ack();
    return record;
  };
  const fail = (error: unknown): void => buffer.fail(mqttError(error));
  mirror?.begin(client, wantsAll || !hasHadRetained);
  buffer.fill(subscription, convert, isFull => connection.setPaused(isFull)).catch(fail);
  let [dropped, storedCount, isWatching] = [0, 0, !answersQuestions(client)];
  const intake: Intake = {
    async stored(onCounted) {
      // While the buffer is full, further messages wait in the client.
      do await sleep(flow.clock, pollMs, closed.signal);
      while (buffer.isFull && !closed.signal.aborted);
      const { pushedCount } = buffer;
      onCounted();
      while (storedCount < pushedCount && !closed.signal.aborted)
        await sleep(flow.clock, pollMs, closed.signal);
    },
    push: (record: SourceRecord) => buffer.push({ ...record, message: null }),
  };
  return {
    async read() {
      // The flow may queue messages of its own until it reads, and the comparison must see those.
      if (!isWatching) watchCentre(connection, reading, intake, closed.signal).catch(fail);
      isWatching = true;
      const records = await buffer.read();
      if (records !== null) await mirror?.saveOwnWrites(records);
      return records;
    },
    async done(records: readonly Received[]) {
      for (const { message } of records) {
        if (message?.qos === 2) connection.arrivals?.noteQueued(message, flow.name);
        message?.ack();
      }
      storedCount += records.length;
      if (subscription.dropped > dropped) flow.onDropped?.(subscription.dropped - dropped);
      dropped = subscription.dropped;
    },
    close() {
      closed.abort();
      buffer.close();
      // Only a new connection brings the unacknowledged messages again, so a shared one ends too.
      return connection.close();
    },
  };
}

/** Compares the retained values, and then rejects if the centre suspends the subscription. */
async function watchCentre(
  { client }: MqttConnection,
  { filter, flow, mirror }: Reading,
  intake: Intake,
  closed: AbortSignal,
): Promise<void> {
  await mirror?.compare(client, filter, intake, closed);
  for (;;) {
    await sleep(flow.clock, rightCheckMs, closed);
    if (closed.aborted) return;
    await checkRight(client, filter);
  }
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
