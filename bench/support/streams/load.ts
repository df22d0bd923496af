/** What the benchmark of streams asks of a server. Both clients are bare sockets, to cost the same. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';

export interface StreamLoad {
  /** Publishes to a topic of the stream or queue, and resolves when all is acknowledged. */
  write(place: Place, count: number): Promise<void>;
  /** Reads `count` messages from the beginning. */
  read(place: Place, count: number, acknowledges: boolean): Promise<void>;
}

export type Place = 'stream' | 'queue';

export const payload: Buffer = Buffer.alloc(100, 'x');
/** Unacknowledged messages in each direction. */
export const window = 1000;

export async function dial(port: number): Promise<Socket> {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true });
  await once(socket, 'connect');
  return socket;
}

/** Keeps a window of messages on their way. @returns the function to call with each number of answers */
export function windowed(
  count: number,
  send: (from: number, to: number) => void,
  done: () => void,
  size: number = window,
): (answers: number) => void {
  let [sent, answered] = [0, 0];
  const onAnswers = (more: number): void => {
    answered += more;
    const to = Math.min(count, answered + size);
    if (answered === count) done();
    else if (to - sent >= size / 2 || (to === count && sent < to)) send(sent, to);
    else return;
    sent = to;
  };
  onAnswers(0);
  return onAnswers;
}
