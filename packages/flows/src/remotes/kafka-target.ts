/**
 * Produces records to a Kafka topic with an idempotent producer. A key goes to the same partition
 * as with Kafka's Java client.
 */
import {
  type CompressionAlgorithmValue,
  murmur2,
  ProduceAcks,
  Producer,
  ResponseError,
} from '@platformatic/kafka';
import { errorNames, kafkaError, kafkaOptions } from './kafka-connection.ts';
import { asBuffer, isDeletion } from './record-encoding.ts';
import type { FlowContext, FlowRecord, Refusal, RemoteConfig, Target } from './remote.ts';
import { closeBriefly, withTimeout } from './waiting.ts';

const recordFaults: readonly string[] = [
  'MESSAGE_TOO_LARGE',
  'RECORD_LIST_TOO_LARGE',
  'INVALID_RECORD',
  'INVALID_TIMESTAMP',
];

interface KafkaMessage {
  readonly topic: string;
  readonly partition: number;
  readonly key: Buffer;
  readonly value: Buffer | undefined;
  readonly headers: Map<Buffer, Buffer>;
  readonly timestamp: bigint;
  readonly metadata: FlowRecord;
}

interface ProduceResponse {
  readonly responses: { partitionResponses: { index: number; errorCode: number }[] }[];
}

export async function openKafkaTarget(
  remote: RemoteConfig,
  topic: string,
  flow: FlowContext,
): Promise<Target> {
  const compression = remote.urls[0].searchParams.get('compression') ?? 'none';
  const producer = new Producer({
    ...kafkaOptions(remote, flow),
    compression: compression as CompressionAlgorithmValue,
    acks: ProduceAcks.ALL,
    idempotent: true,
    producerId: -1n,
    producerEpoch: -1,
  });
  const close = (): Promise<void> => closeBriefly(flow.clock, producer.close());
  const countPartitions = async (): Promise<number> => {
    const { topics } = await withTimeout(flow.clock, () => producer.metadata({ topics: [topic] }));
    return topics.get(topic)!.partitionsCount;
  };
  /** Kafka refuses a partition's messages together. Halving only those repeats no other message. */
  const send = async (messages: KafkaMessage[]): Promise<Refusal[]> => {
    try {
      if (messages.length > 0) await withTimeout(flow.clock, () => producer.send({ messages }));
      return [];
    } catch (error) {
      if (!errorNames(error).every(name => recordFaults.includes(name))) throw error;
      const partitions = failedPartitions(error);
      const unsent = messages.filter(({ partition }) => partitions.includes(partition));
      if (unsent.length === 0) throw error;
      if (unsent.length === 1)
        return [{ record: unsent[0].metadata, reason: kafkaError(error).message }];
      const half = unsent.length >> 1;
      return [...(await send(unsent.slice(0, half))), ...(await send(unsent.slice(half)))];
    }
  };
  await countPartitions().catch(async error => {
    await close();
    throw kafkaError(error);
  });
  return {
    write: records =>
      countPartitions()
        .then(count => send(records.map(record => toMessage(record, topic, count))))
        .catch(error => Promise.reject(kafkaError(error))),
    close,
  };
}

function toMessage(record: FlowRecord, topic: string, partitionCount: number): KafkaMessage {
  const key = Buffer.from(record.key);
  const { userProperties = [] } = record.properties;
  return {
    topic,
    partition: (murmur2(key) & 0x7fff_ffff) % partitionCount,
    key,
    value: isDeletion(record) ? undefined : asBuffer(record.payload),
    headers: new Map(
      userProperties.map(([name, value]) => [Buffer.from(name), Buffer.from(value)]),
    ),
    timestamp: BigInt(record.position.timeMs),
    metadata: record,
  };
}

function failedPartitions(error: unknown): number[] {
  if (error instanceof ResponseError) {
    return (error.response as ProduceResponse).responses
      .flatMap(response => response.partitionResponses)
      .flatMap(({ index, errorCode }) => (errorCode === 0 ? [] : [index]));
  }
  return error instanceof AggregateError ? error.errors.flatMap(failedPartitions) : [];
}
