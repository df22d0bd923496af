/** Replays the client packets that reached the broker, at the same virtual times. */
import type { VirtualClock } from '@godwit/testkit';
import type { ByteStream } from '@godwit/transport';
import type { Recording } from './recording.ts';

/** @param connect opens a new connection to the broker */
export async function replay(
  recording: Recording,
  clock: VirtualClock,
  connect: () => Promise<ByteStream>,
): Promise<void> {
  const streams = new Map<number, ByteStream>();
  const beganMs = clock.monotonicMs();
  for (const { atMs, connection, direction, bytes = '', fate, endedBy } of recording.events) {
    const isLost = fate === 'drop' || fate === 'refuse' || fate === 'cut';
    if (direction === 'toClient' || endedBy === 'broker' || isLost) continue;
    await clock.advance(Math.max(0, beganMs + atMs - clock.monotonicMs()));
    const stream = streams.get(connection) ?? (await listener(connect));
    streams.set(connection, stream);
    if (direction === 'toBroker') stream.write(Buffer.from(bytes, 'hex'));
    else if (endedBy === 'test') stream.destroy();
    else stream.end();
    await clock.settle();
  }
  for (const stream of streams.values()) stream.destroy();
}

/** Opens a connection that discards everything the broker sends. */
async function listener(connect: () => Promise<ByteStream>): Promise<ByteStream> {
  const stream = await connect();
  stream.open({ onData() {}, onEnd: () => stream.end(), onDrain() {}, onClose() {} });
  return stream;
}
