/**
 * Readers for connections that have something to be read. Between two packets a connection needs
 * none, and most connections are between two packets most of the time.
 */
import { FrameReader, type ProtocolVersion } from '@godwit/protocol';
import { ReadMemory } from './read-memory.ts';

/** As many as may hold half a packet, or wait, in an ordinary moment. */
const freeMax = 256;

const nothing = new Uint8Array(0);

/** Of all brokers of this thread: an empty reader knows nothing of its last user. */
const free: FrameReader[] = [];
const memory = new ReadMemory();

/** An empty reader. `otherBytesMax` limits packets other than PUBLISH. */
export function takeReader(
  version: ProtocolVersion,
  packetBytesMax: number,
  otherBytesMax: number,
): FrameReader {
  const reader = free.pop() ?? new FrameReader(0, memory);
  reader.version = version;
  reader.maximumPacketSize = packetBytesMax;
  reader.maximumOtherSize = otherBytesMax;
  return reader;
}

/** Takes back a reader, which must be empty. */
export function giveReader(reader: FrameReader): void {
  reader.release();
  reader.bytes = nothing;
  reader.header = 0;
  if (free.length < freeMax) free.push(reader);
}
