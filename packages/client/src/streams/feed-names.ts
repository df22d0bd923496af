/** What readers of streams and workers of queues share. */
import type { Client } from '../client.ts';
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
