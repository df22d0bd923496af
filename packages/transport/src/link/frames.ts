/**
 * The wire format of a link. A frame is, little-endian: kind u8, body length u24, stream id u32,
 * body. The id is even if the frame's sender opened the stream, and odd if the receiver did.
 */
import { ByteQueue } from './byte-queue.ts';

export const FrameKind = {
  /** The first frame in each direction. JSON, with the highest known format version as `link`. */
  hello: 1,
  /** Opens a stream. JSON: the listener's name and the client's address and certificate. */
  open: 2,
  data: 3,
  /** u32: the receiver has consumed this many bytes, so the sender may send as many again. */
  credit: 4,
  /** The sender writes no more. u32: 1 if it also expects nothing more from the client. */
  end: 5,
  /** The stream is gone. JSON: `code` of the error, absent after an orderly end. */
  close: 6,
  /** Sent every second. JSON: the sender's status. */
  alive: 7,
  /** u32: size of an unfinished WebSocket message that the sender is still receiving. */
  part: 8,
  /** u32: the client may send WebSocket messages of this size. */
  allow: 9,
  /** u32: seconds of silence after which the client's socket sends keep-alive probes. */
  probe: 10,
  /** The client broke a rule of its transport. JSON: `message`, `isTooLarge`. */
  violation: 11,
} as const;

/** A JSON object in a frame's body. */
export type Fields = Readonly<Record<string, unknown>>;

export const bodyBytesMax: number = 64 * 1024;
const headerBytes = 8;
const header = Buffer.alloc(headerBytes);

/** The other end broke the format. */
export class LinkFormatError extends Error {
  readonly code: string = 'EPROTO';
}

export function writeFrame(queue: ByteQueue, kind: number, id: number, body: Uint8Array): void {
  if (body.length > bodyBytesMax) {
    throw new RangeError(`a link frame has ${body.length} bytes; the limit is ${bodyBytesMax}`);
  }
  header.writeUInt32LE(kind | (body.length << 8), 0);
  header.writeUInt32LE(id, 4);
  queue.push(header);
  queue.push(body);
}

/** Cuts a byte stream into frames. */
export class LinkFrameReader {
  readonly #unread = new ByteQueue();

  /** Calls `onFrame` for each frame that `chunk` completes. A body is only valid during the call. */
  read(chunk: Uint8Array, onFrame: (kind: number, id: number, body: Uint8Array) => void): void {
    const isContinued = this.#unread.length > 0;
    if (isContinued) this.#unread.push(chunk);
    const bytes = isContinued ? this.#unread.peek() : chunk;
    let at = 0;
    while (bytes.length - at >= headerBytes) {
      const length = uint32At(bytes, at) >>> 8;
      if (length > bodyBytesMax) {
        throw new LinkFormatError(`a link frame has ${length} bytes; the limit is ${bodyBytesMax}`);
      }
      const end = at + headerBytes + length;
      if (end > bytes.length) break;
      onFrame(bytes[at], uint32At(bytes, at + 4), bytes.subarray(at + headerBytes, end));
      at = end;
    }
    if (isContinued) this.#unread.take(at);
    else if (at < bytes.length) this.#unread.push(bytes.subarray(at));
  }
}

function uint32At(bytes: Uint8Array, at: number): number {
  return (bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16) | (bytes[at + 3] << 24)) >>> 0;
}

export function encodeNumber(value: number): Uint8Array {
  return Uint8Array.of(value, value >>> 8, value >>> 16, value >>> 24);
}

export function decodeNumber(body: Uint8Array): number {
  if (body.length === 4) return uint32At(body, 0);
  throw new LinkFormatError(`a number in a link frame has ${body.length} bytes instead of 4`);
}

export function encodeFields(fields: object): Uint8Array {
  return Buffer.from(JSON.stringify(fields));
}

export function decodeFields(body: Uint8Array): Fields {
  let value: unknown;
  try {
    value = JSON.parse(Buffer.from(body).toString());
  } catch (cause) {
    throw new LinkFormatError('a link frame contains invalid JSON', { cause });
  }
  if (typeof value === 'object' && value !== null) return value as Fields;
  throw new LinkFormatError('a link frame contains JSON that is not an object');
}
