/**
 * A pool of frame readers. A connection needs no reader between packets, and most connections are
 * idle most of the time.
 */
import { FrameReader, type ProtocolVersion } from '@godwit/protocol';
import { ReadMemory } from './read-memory.ts';

/** Pool size: enough for the connections that are usually paused or in the middle of a packet. */
const freeMax = 256;

const nothing = new Uint8Array(0);

/** All brokers of a thread share the pool, because an empty reader has no state. */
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

/** Returns an empty reader to the pool. */
export function giveReader(reader: FrameReader): void {
  reader.release();
  reader.bytes = nothing;
  reader.header = 0;
  if (free.length < freeMax) free.push(reader);
}
