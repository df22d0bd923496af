/** A connection inside one process for programs that want streams of Node's. */
import { type Duplex, duplexPair } from 'node:stream';

/**
 * Two ends of a connection, as `duplexPair` of `node:stream` makes them; but where one is destroyed
 * before its time, the other closes too, with `ECONNRESET`, as a socket does.
 */
export function linkedDuplexes(): [Duplex, Duplex] {
  const [near, far] = duplexPair();
  near.once('close', () => closeAfter(near, far));
  far.once('close', () => closeAfter(far, near));
  return [near, far];
}

function closeAfter(closed: Duplex, other: Duplex): void {
  const isOrderly = closed.readableEnded && closed.writableFinished;
  if (isOrderly || other.destroyed) return;
  other.destroy(Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' }));
}
