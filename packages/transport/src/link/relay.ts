/** Copies bytes between a client's connection and its stream in a link, with backpressure. */
import { systemClock, type Timer } from '@godwit/runtime';
import type { ByteStream } from '../stream/byte-stream.ts';
import { bodyBytesMax } from './frames.ts';
import type { LinkStream } from './link-stream.ts';

/** How long a TLS connection may take to close in order after its stream has ended. */
const closeMs = 1_000;

export function relay(client: ByteStream, linked: LinkStream): void {
  let isClientClosed = false;
  let closing: Timer | undefined;
  const closeClient = (): void => {
    if (isClientClosed || client.kind !== 'tls' || client.bufferedBytes > 0) client.destroy();
    else {
      // Without TLS's close_notify, Mosquitto's clients exit instead of reconnecting.
      closing = systemClock.after(closeMs, () => client.destroy());
      client.end(true);
    }
  };
  linked.client = client;
  linked.open({
    onData: chunk => forward(chunk, linked, client),
    onDrain: () => client.resume(),
    onEnd: () => client.end(linked.isPeerDone),
    onClose: closeClient,
  });
  client.open({
    readsToEnd: true,
    onViolation: (message, isTooLarge) => linked.reportViolation(message, isTooLarge),
    onData: chunk => forwardToLink(chunk, client, linked),
    onPart: bytes => linked.reportPart(bytes),
    onDrain: () => linked.resume(),
    onEnd: () => linked.endWriting(),
    onClose: (error: NodeJS.ErrnoException | null) => {
      isClientClosed = true;
      closing?.cancel();
      linked.closeAfterWriting(error === null ? undefined : (error.code ?? 'ECONNRESET'));
    },
  });
}

/** Sends a chunk frame by frame, and copies only the part that has to wait. */
function forwardToLink(chunk: Uint8Array, client: ByteStream, linked: LinkStream): void {
  let rest = chunk;
  while (rest.length > bodyBytesMax && linked.trySend(rest.subarray(0, bodyBytesMax)))
    rest = rest.subarray(bodyBytesMax);
  if (!linked.trySend(rest)) forward(rest, client, linked);
}

function forward(chunk: Uint8Array, from: ByteStream, to: ByteStream): void {
  // The chunk is only valid during this call, and `write` may keep it longer.
  to.write(Buffer.from(chunk));
  if (to.bufferedBytes > 0) from.pause();
}
