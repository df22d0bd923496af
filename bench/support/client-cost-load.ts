/** The workload of `client-cost.ts`. It runs unchanged on Node and in a page. */
import type { connect } from '@godwit/client';
import type { connectAsync } from '@godwit/client/mqttjs';

export interface Workload {
  readonly direction: 'publish' | 'receive';
  readonly qos: 0 | 1;
  readonly bytes: number;
  readonly messages: number;
}

/** The exports of a library: `connectAsync` if it has the API of MQTT.js, else `connect`. */
export interface Library {
  connect: typeof connect;
  connectAsync?: typeof connectAsync;
}

interface Driver {
  publish(topic: string, payload: Uint8Array | string, qos: 0 | 1): Promise<unknown>;
  close(): Promise<void>;
}

/** Connects, moves the messages of a workload and disconnects. */
export async function run(library: Library, url: string, workload: Workload): Promise<void> {
  const { direction, qos, bytes, messages } = workload;
  const window = bytes > 1_024 ? 10 : 100;
  let onBatch = (): void => {};
  let count = 0;
  const driver = await open(library, url, payload => {
    if (payload.length !== bytes) throw new Error(`received ${payload.length} bytes`);
    count += 1;
    if (count % window === 0) onBatch();
  });
  const payload = globalThis.Buffer?.alloc(bytes) ?? new Uint8Array(bytes);
  for (let done = 0; done < messages; done += window) {
    if (direction === 'publish') {
      await Promise.all(Array.from({ length: window }, () => driver.publish('out', payload, qos)));
    } else {
      await new Promise<void>(resolve => {
        onBatch = resolve;
        void driver.publish('order', JSON.stringify({ window, bytes, qos }), 0);
      });
    }
  }
  // The acknowledgement shows that the broker has read everything before it.
  await driver.publish('out', '', 1);
  await driver.close();
}

async function open(
  library: Library,
  url: string,
  onMessage: (payload: Uint8Array) => void,
): Promise<Driver> {
  if (library.connectAsync) {
    const client = await library.connectAsync(url, { protocolVersion: 5 });
    await client.on('message', (_, payload) => onMessage(payload)).subscribeAsync('in', { qos: 1 });
    return {
      publish: (topic, payload, qos) => client.publishAsync(topic, payload, { qos }),
      close: () => client.endAsync(),
    };
  }
  const client = await library.connect(url);
  void (await client.subscribe('in', { qos: 1 })).each(({ payload }) => onMessage(payload));
  return {
    publish: (topic, payload, qos) => client.publish(topic, payload, { qos }),
    close: () => client.close(),
  };
}
