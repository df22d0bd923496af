/** What readers of streams and workers of queues share. */
import type { Client } from '../client.ts';
import type { Message } from '../message/message.ts';
import { needsVersion5 } from '../publish-packet.ts';

/**
 * @throws RangeError for a name that would change the meaning of the filter
 * @throws MqttError 'not-supported' before MQTT 5.0, which has no offsets and cannot refuse a job
 */
export function checkedName(client: Client, name: string): string {
  if (client.protocolVersion < 5) throw needsVersion5('readStream and workQueue');
  if (/^[^/@+#]+$/.test(name)) return name;
  throw new RangeError(`not the name of a stream or queue: ${JSON.stringify(name)}`);
}

/** A numeric property of the broker's. It comes after any of the same name from the publisher. */
export function lastProperty({ userProperties }: Message, wanted: string): number {
  return Number(userProperties.filter(([name]) => name === wanted).at(-1)?.[1]);
}
