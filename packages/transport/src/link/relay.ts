/** Copies bytes between a client's connection and its stream in a link, with backpressure. */
import type { ByteStream } from '../stream/byte-stream.ts';
import type { LinkStream } from './link-stream.ts';

export function relay(client: ByteStream, linked: LinkStream): void {
  linked.client = client;
  linked.open({
    onData: chunk => forward(chunk, linked, client),
    onDrain: () => client.resume(),
    onEnd: () => client.end(linked.isPeerDone),
    onClose: () => client.destroy(),
  });
  client.open({
    readsToEnd: true,
    onViolation: (message, isTooLarge) => linked.reportViolation(message, isTooLarge),
    onData: chunk => linked.trySend(chunk) || forward(chunk, client, linked),
    onPart: bytes => linked.reportPart(bytes),
    onDrain: () => linked.resume(),
    onEnd: () => linked.endWriting(),
    onClose: (error: NodeJS.ErrnoException | null) =>
      linked.closeAfterWriting(error === null ? undefined : (error.code ?? 'ECONNRESET')),
  });
}

function forward(chunk: Uint8Array, from: ByteStream, to: ByteStream): void {
  // The chunk is only valid during this call, and `write` may keep it longer.
  to.write(Buffer.from(chunk));
  if (to.bufferedBytes > 0) from.pause();
}
