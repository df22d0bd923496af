/** Consumes a Kafka topic in a consumer group. Offsets are committed only by `done`. */
import { Consumer, type Message } from '@platformatic/kafka';
import { flowId } from './connecting.ts';
import { kafkaError, kafkaOptions } from './kafka-connection.ts';
import { textOf, toProperties } from './record-encoding.ts';
import type { FlowContext, RemoteConfig, Source } from './remote.ts';
import { type Received, SourceBuffer } from './source-buffer.ts';
import { closeBriefly, withTimeout } from './waiting.ts';

const empty = new Uint8Array(0);

export async function openKafkaSource(
  remote: RemoteConfig,
  topic: string,
  flow: FlowContext,
): Promise<Source> {
  const consumer = new Consumer({
    ...kafkaOptions(remote, flow),
    groupId: remote.urls[0].searchParams.get('group') ?? flowId(flow),
    // A static member gets its partitions back after a crash without waiting for a timeout.
    groupInstanceId: flowId(flow),
    sessionTimeout: 20_000,
    rebalanceTimeout: 25_000,
    autocommit: false,
    maxBytes: 1024 ** 2,
    maxWaitTime: 500,
    highWaterMark: 16,
  });
  const buffer = new SourceBuffer<Received<Message>>(flow.clock);
  const fail = (error: unknown): void => buffer.fail(kafkaError(error));
  const close = (): Promise<void> => {
    buffer.close();
    return closeBriefly(flow.clock, Promise.resolve(consumer.close(true)));
  };
  consumer.on('error', fail);
  try {
    const stream = await withTimeout(flow.clock, async () => {
      await consumer.metadata({ topics: [topic] });
      return consumer.consume({ topics: [topic], mode: 'committed', fallbackMode: 'earliest' });
    });
    stream.on('error', fail);
    buffer.fill(stream, toRecord).catch(fail);
    buffer.keepPinging(() => consumer.metadata({ topics: [topic], forceUpdate: true })).catch(fail);
  } catch (error) {
    await close();
    throw kafkaError(error);
  }
  return {
    read: () => buffer.read(),
    async done(records: readonly Received<Message>[]) {
      const latest = new Map(records.map(({ message }) => [message.partition, message]));
      const offsets = [...latest.values()].map(({ partition, offset, leaderEpoch }) => ({
        topic,
        partition,
        offset: offset + 1n,
        leaderEpoch,
      }));
      await withTimeout(flow.clock, () => consumer.commit({ offsets })).catch(error =>
        Promise.reject(kafkaError(error)),
      );
    },
    close,
  };
}

/** The key becomes the topic, because a target makes the topic the key. */
function toRecord(message: Message): Received<Message> {
  return {
    topic: textOf(message.key ?? empty) || message.topic,
    payload: message.value ?? empty,
    retain: false,
    properties: toProperties(
      message.headerEntries.map(([name, value]) => [textOf(name ?? empty), textOf(value ?? empty)]),
    ),
    message,
  };
}
