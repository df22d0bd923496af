/**
 * Looks ahead for acknowledgements and PINGREQ while an earlier packet waits for room, because an
 * acknowledgement may free that room. The normal reader later skips the packets handled here.
 */
import { FrameReader, PacketType } from '@godwit/protocol';

/** How far a connection reads beyond a waiting packet, in bytes. */
export const lookaheadBytesMax = 262_144;

export class Lookahead {
  /** A second reader, which gets the same bytes as the connection's reader. */
  readonly reader: FrameReader;
  /** The bytes that the connection had already buffered are not scanned yet. */
  isNew: boolean;
  /** The scan has hit an error. The normal reader will report it. */
  #hasFailed: boolean;
  /** Packets handled early that the normal reader has not reached yet. */
  #handledEarly: number;

  constructor({ version, maximumPacketSize, maximumOtherSize }: FrameReader) {
    this.reader = new FrameReader(maximumPacketSize);
    this.reader.version = version;
    this.reader.maximumOtherSize = maximumOtherSize;
    this.isNew = true;
    this.#hasFailed = false;
    this.#handledEarly = 0;
  }

  /** Scans a chunk and calls `handle` with the reader at each urgent packet. */
  scan(chunk: Uint8Array, handle: () => void): void {
    this.isNew = false;
    if (this.#hasFailed) return;
    const { reader } = this;
    try {
      reader.push(chunk);
      while (reader.next()) {
        if (!isUrgent(reader.header)) continue;
        handle();
        this.#handledEarly += 1;
      }
    } catch {
      this.#hasFailed = true;
    }
  }

  /** Whether the normal reader must skip its current packet because it was handled early. */
  skips(header: number): boolean {
    if (this.#handledEarly === 0 || !isUrgent(header)) return false;
    this.#handledEarly -= 1;
    return true;
  }
}

function isUrgent(header: number): boolean {
  const type = header >> 4;
  return (type >= PacketType.puback && type <= PacketType.pubcomp) || type === PacketType.pingreq;
}
