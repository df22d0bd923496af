/** The load on NATS JetStream: acknowledged publishing, and pull consumers that ask ahead. */
import type { Socket } from 'node:net';
import { AckPolicy, jetstreamManager, RetentionPolicy } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { dial, payload, type StreamLoad, window, windowed } from './load.ts';

/** Subscribes to `inbox`. `onRead` gets the reply subjects of the messages in each read. */
async function open(port: number, onRead: (replies: string[]) => void): Promise<Socket> {
  const socket = await dial(port);
  let rest = '';
  socket.setEncoding('latin1').on('data', (text: string) => {
    const lines = (rest + text).split('\r\n');
    rest = lines.pop()!;
    const fault = lines.find(line => line.startsWith('-ERR') || line.startsWith('{"error'));
    if (fault !== undefined) throw new Error(fault);
    if (lines.includes('PING')) socket.write('PONG\r\n');
    onRead(lines.filter(line => line.startsWith('MSG ')).map(line => line.split(' ', 4)[3]));
  });
  socket.write('CONNECT {"verbose":false,"headers":true}\r\nSUB inbox 1\r\n');
  return socket;
}

/** Creates the stream and the queue. Call `close` at the end. */
export async function natsLoad(port: number): Promise<StreamLoad & { close(): Promise<void> }> {
  const client = await connect({ servers: `127.0.0.1:${port}` });
  const { streams, consumers } = await jetstreamManager(client, { timeout: 60_000 });
  await streams.add({ name: 'stream', subjects: ['stream.>'] });
  await streams.add({ name: 'queue', subjects: ['queue.>'], retention: RetentionPolicy.Workqueue });
  return {
    close: () => client.close(),
    async write(place, count) {
      const { promise, resolve } = Promise.withResolvers<void>();
      const one = `PUB ${place}.a inbox ${payload.length}\r\n${payload}\r\n`;
      const socket = await open(port, replies => onAnswers(replies.length));
      const onAnswers = windowed(count, (from, to) => socket.write(one.repeat(to - from)), resolve);
      await promise;
      socket.destroy();
    },
    async read(place, count, acknowledges) {
      const { promise, resolve } = Promise.withResolvers<void>();
      const policy = acknowledges
        ? { ack_policy: AckPolicy.Explicit, max_ack_pending: window }
        : { ack_policy: AckPolicy.None };
      // A reader of a stream keeps its place in memory, like a clean session.
      await consumers.add(place, { name: 'c', mem_storage: place === 'stream', ...policy });
      const socket = await open(port, replies => {
        if (acknowledges) socket.write(replies.map(reply => `PUB ${reply} 0\r\n\r\n`).join(''));
        onAnswers(replies.length);
      });
      const pull = (from: number, to: number): void => {
        const batch = `${to - from}`;
        socket.write(
          `PUB $JS.API.CONSUMER.MSG.NEXT.${place}.c inbox ${batch.length}\r\n${batch}\r\n`,
        );
      };
      const onAnswers = windowed(count, pull, resolve, acknowledges ? window : 20 * window);
      await promise;
      socket.destroySoon();
      await consumers.delete(place, 'c');
    },
  };
}
