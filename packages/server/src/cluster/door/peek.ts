/** Looks at the first bytes of a connection before deciding who serves it. */
import type { ByteStream, StreamHandlers } from '@godwit/transport';

/** Reading goes on up to this many bytes or chunks, to notice a peer that hangs up. */
const heldBytesMax = 4_096;
const heldChunksMax = 8;

/**
 * Opens `stream` and waits for its first input. Then it calls `onInput` with a stream that is
 * fresh again and repeats that input. If the peer hangs up before that stream is opened, its input is
 * dropped and `onGone` is called: an abandoned CONNECT would disconnect the client's next connection.
 */
export function peek(
  stream: ByteStream,
  onInput: (fresh: ByteStream, first: Buffer) => void,
  onGone: () => void,
): void {
  const missed: ((handlers: StreamHandlers) => void)[] = [];
  let owner: StreamHandlers | null = null;
  let isOpening = false;
  let heldBytes = 0;
  const tell = (event: (handlers: StreamHandlers) => void): void => {
    if (owner === null) missed.push(event);
    else event(owner);
  };
  const open = (handlers: StreamHandlers): void => {
    isOpening = true;
    // Input that `resume` delivers at once still queues up behind the missed events.
    stream.resume();
    for (const event of missed) event(handlers);
    missed.length = 0;
    owner = handlers;
  };
  const hold = (first: Buffer, event: (handlers: StreamHandlers) => void): void => {
    missed.push(event);
    heldBytes += first.length;
    if (isOpening) return;
    if (heldBytes > heldBytesMax || missed.length > heldChunksMax) stream.pause();
    if (missed.length === 1) onInput(withOpen(stream, open), first);
  };
  stream.open({
    readsToEnd: true,
    onData(chunk) {
      if (owner !== null) return owner.onData(chunk);
      const copy = Buffer.from(chunk);
      hold(copy, to => to.onData(copy));
    },
    onPart(bytes) {
      if (owner === null) hold(Buffer.alloc(0), to => to.onPart?.(bytes));
      else owner.onPart?.(bytes);
    },
    onViolation: (message, isTooLarge) => owner?.onViolation?.(message, isTooLarge),
    onEnd: () => (owner === null && !isOpening ? stream.destroy() : tell(to => to.onEnd())),
    onDrain: () => owner?.onDrain(),
    onClose(error) {
      if (owner === null) onGone();
      tell(to => to.onClose(error));
    },
  });
}

function withOpen(stream: ByteStream, open: ByteStream['open']): ByteStream {
  const { kind, remoteAddress, remotePort, peerCertificate } = stream;
  return {
    kind,
    remoteAddress,
    remotePort,
    peerCertificate,
    claimedAddress: stream.claimedAddress,
    open,
    get bufferedBytes() {
      return stream.bufferedBytes;
    },
    allowMessageBytes: stream.allowMessageBytes?.bind(stream),
    probeWhenIdle: stream.probeWhenIdle?.bind(stream),
    takeHttpRequest: stream.takeHttpRequest?.bind(stream),
    write: (bytes, done) => stream.write(bytes, done),
    cork: () => stream.cork(),
    uncork: () => stream.uncork(),
    pause: () => stream.pause(),
    resume: () => stream.resume(),
    end: isPeerDone => stream.end(isPeerDone),
    destroy: () => stream.destroy(),
  };
}
