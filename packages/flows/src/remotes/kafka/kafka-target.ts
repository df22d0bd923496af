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
import { arrivalMs, asBuffer, isDeletion } from '../record-encoding.ts';
import type { FlowContext, FlowRecord, Outcome, RemoteConfig, Target } from '../remote.ts';
import { isDoubtful, refusalsOf } from '../remote-error.ts';
import { closeBriefly, withTimeout } from '../waiting.ts';
import { errorNames, kafkaError, kafkaOptions } from './kafka-connection.ts';

const recordFaults: readonly string[] = [
  'MESSAGE_TOO_LARGE',
  'RECORD_LIST_TOO_LARGE',
  'INVALID_RECORD',
  'INVALID_TIMESTAMP',
];

/** Errors that a record may cause, or the state of a server. */
const doubtfulFaults: readonly string[] = [
  'UNKNOWN_SERVER_ERROR',
  'CORRUPT_MESSAGE',
  'POLICY_VIOLATION',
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
  const send = async (messages: KafkaMessage[], outcomes: Outcome[]): Promise<void> => {
    const error = await withTimeout(flow.clock, () => producer.send({ messages })).then(
      () => null,
      (cause: Error) => cause,
    );
    const names = error === null ? [] : errorNames(error);
    const partitions = failedPartitions(error);
    // After an error without a name, nothing is known about any partition.
    if (error !== null && (names.includes('') || partitions.length === 0)) throw error;
    const { sent = [], unsent = [] } = Object.groupBy(messages, ({ partition }) =>
      partitions.includes(partition) ? 'unsent' : 'sent',
    );
    for (const { metadata: record } of sent) outcomes.push({ record });
    if (error === null) return;
    const reason = kafkaError(error).message;
    const isRefusal = names.every(name => recordFaults.includes(name));
    if (unsent.length === 0 || !(isRefusal || names.every(name => doubtfulFaults.includes(name))))
      throw error;
    if (unsent.length === 1) {
      outcomes.push({
        record: unsent[0].metadata,
        reason,
        blames: isRefusal ? 'record' : 'either',
      });
      return;
    }
    await send(unsent.slice(0, unsent.length >> 1), outcomes);
    if (!isDoubtful(outcomes.at(-1)!)) await send(unsent.slice(unsent.length >> 1), outcomes);
  };
  await countPartitions().catch(async error => {
    await close();
    throw kafkaError(error);
  });
  return {
    async write(records) {
      const outcomes: Outcome[] = [];
      const stop = await countPartitions()
        .then(count => records.map(record => toMessage(record, topic, count)))
        .then(messages => (messages.length > 0 ? send(messages, outcomes) : undefined))
        .then(() => undefined, kafkaError);
      return refusalsOf(outcomes, stop);
    },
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
    timestamp: BigInt(arrivalMs(record)),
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
