/** Publishes records to JetStream. Each has a message id, so the stream discards repeats. */
import { JetStreamApiError } from '@nats-io/jetstream';
import { headers } from '@nats-io/transport-node';
import { connectNats, natsError, noStream } from './nats-connection.ts';
import { encodeProperties, propertiesHeader, recordId } from './record-encoding.ts';
import type { FlowContext, FlowRecord, Refusal, RemoteConfig, Target } from './remote.ts';
import { rootCauses } from './remote-error.ts';
import { withTimeout } from './waiting.ts';

/** The server closes the connection when a protocol line is longer than 4,096 bytes. */
const subjectBytesMax = 3900;
/** JetStream's error codes for a message and for headers that are too large. */
const tooLarge: readonly number[] = [10_054, 10_097];

export async function openNatsTarget(
  remote: RemoteConfig,
  place: string,
  flow: FlowContext,
): Promise<Target> {
  const { manager, streamsOf, close } = await connectNats(remote, flow);
  const jetStream = manager.jetstream();
  /** Matches every subject that the place can result in. */
  const pattern = place.replace(/[^.]*\{\}.*/, '>');

  const publish = async (record: FlowRecord): Promise<unknown> => {
    if (Buffer.byteLength(record.place) > subjectBytesMax) {
      throw new RangeError(`the subject is longer than ${subjectBytesMax} bytes`);
    }
    const options = { msgID: recordId(flow, record), headers: headers() };
    const properties = encodeProperties(record.properties);
    if (properties !== '') options.headers.set(propertiesHeader, properties);
    return jetStream.publish(record.place, record.payload, options);
  };

  /** Returns the reason why the record is refused; throws if the record is not to blame. */
  const reasonOf = async (record: FlowRecord, error: Error): Promise<string> => {
    if (error instanceof RangeError || error.message.includes('max_payload')) return error.message;
    if (error instanceof JetStreamApiError && tooLarge.includes(error.code)) return error.message;
    const [cause] = rootCauses(error);
    if (pattern !== place && /permissions violation for publish/i.test(cause.message))
      return cause.message;
    if (!cause.message.includes('no responders') || (await streamsOf(record.place)).length > 0)
      throw error;
    if ((await streamsOf(pattern)).length === 0) throw noStream(pattern);
    return noStream(record.place).message;
  };

  return {
    async write(records) {
      const results = await withTimeout(flow.clock, () => Promise.allSettled(records.map(publish)));
      const refusals: Refusal[] = [];
      for (const [index, result] of results.entries()) {
        if (result.status === 'fulfilled') continue;
        const record = records[index];
        const reason = await reasonOf(record, result.reason).catch(error =>
          Promise.reject(natsError(error)),
        );
        refusals.push({ record, reason });
      }
      return refusals;
    },
    close,
  };
}
