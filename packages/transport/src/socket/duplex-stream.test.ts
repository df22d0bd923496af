import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { linkedDuplexes } from '../memory/linked-duplexes.ts';
import type { ByteStream } from '../stream/byte-stream.ts';
import { byteStreamContract, type StreamPair } from '../testing/contract.ts';
import { duplexStream } from './socket-stream.ts';
import { connectTcp } from './tcp-connect.ts';

byteStreamContract('a socket of net.Server', async () => {
  const accepted = Promise.withResolvers<ByteStream>();
  const server = createServer(socket => accepted.resolve(duplexStream(socket)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const far = await connectTcp({ host: '127.0.0.1', port });
  const close = async (): Promise<void> => void (await once(server.close(), 'close'));
  return { near: await accepted.promise, far, close };
});

const anyPair = async (): Promise<StreamPair> => {
  const [near, far] = linkedDuplexes();
  return { near: duplexStream(near), far: duplexStream(far), close: async () => {} };
};
byteStreamContract('any duplex', anyPair, 500_000);
