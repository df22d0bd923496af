/**
 * WebSocket frames on the server's side (RFC 6455, section 5), without extensions. MQTT ignores the
 * boundaries of messages, so their bytes are passed on as they arrive and never buffered.
 */

export const Opcode = { continuation: 0, text: 1, binary: 2, close: 8, ping: 9, pong: 10 } as const;
/** Status codes of a Close frame (section 7.4.1). */
export const Status = { normal: 1000, protocol: 1002, notBinary: 1003, tooLarge: 1009 } as const;

const finalBit = 0x80;
const reservedBits = 0x70;
const maskBit = 0x80;
const maskBytes = 4;
/** The largest length that fits into the second byte, which is also the limit of control frames. */
const shortLengthMax = 125;
const length16 = 126;
const length64 = 127;
/** A message may have this many fragments, or one for every 256 bytes of its limit if that is more. */
const fragmentsMin = 4096;

/** Turns a masking key into a word in the machine's byte order. */
const maskWord = new Int32Array(1);
const maskView = new DataView(maskWord.buffer);

/** How the peer's input ended. */
export interface Ending {
  /** The status to send to the peer. */
  readonly status: number;
  /** The rule that the peer broke; null if it sent a valid Close frame. */
  readonly fault: string | null;
}

export class FrameDecoder {
  messageBytesMax: number;
  /** The payload of the latest Ping, until the caller answers and clears it. */
  ping: Uint8Array | null = null;
  /** Once this is set, all input is ignored. */
  ending: Ending | null = null;
  /** Bytes of the current header that were read, and its size as far as it is known. */
  #headerAt = 0;
  #headerBytes = 2;
  #first = 0;
  /** Payload bytes of the current frame that are still to come. */
  #left = 0;
  /** The masking key, rotated so that its highest byte applies to the next payload byte. */
  #mask = 0;
  /** The payload of the current frame if that is a control frame; otherwise null. */
  #control: Uint8Array | null = null;
  #messageBytes = 0;
  /** Frames of the unfinished message; 0 between messages. */
  #fragments = 0;

  constructor(messageBytesMax: number) {
    this.messageBytesMax = messageBytesMax;
  }

  /** Moves the message bytes in `chunk` to its front, unmasked. @returns their number */
  decode(chunk: Uint8Array): number {
    let length = 0;
    let at = 0;
    while (at < chunk.length && this.ending === null) {
      if (this.#headerAt < this.#headerBytes) {
        this.#readHeader(chunk[at]);
        at += 1;
        if (this.#headerAt < this.#headerBytes) continue;
        this.ending ??= this.#beginFrame();
        if (this.ending !== null) break;
      }
      const size = Math.min(this.#left, chunk.length - at);
      const control = this.#control;
      if (control === null) {
        this.#unmask(chunk, at, size, chunk, length);
        length += size;
      } else this.#unmask(chunk, at, size, control, control.length - this.#left);
      at += size;
      this.#left -= size;
      if (this.#left === 0) this.#endFrame();
    }
    return length;
  }

  #readHeader(byte: number): void {
    const at = this.#headerAt;
    this.#headerAt = at + 1;
    if (at === 0) this.#first = byte;
    else if (at === 1) {
      const length = byte & ~maskBit;
      const lengthBytes = length === length64 ? 8 : length === length16 ? 2 : 0;
      this.#headerBytes = 2 + lengthBytes + maskBytes;
      this.#left = lengthBytes === 0 ? length : 0;
      if (byte < maskBit) this.ending = invalid('a frame is not masked');
    } else if (at < this.#headerBytes - maskBytes) this.#left = this.#left * 256 + byte;
    else this.#mask = (this.#mask << 8) | byte;
  }

  /** Checks a complete header. @returns null if it is valid */
  #beginFrame(): Ending | null {
    const opcode = this.#first & 0x0f;
    const isFinal = this.#first >= finalBit;
    if ((this.#first & reservedBits) !== 0) return invalid('a frame has a reserved bit set');
    if (opcode >= Opcode.close && opcode <= Opcode.pong) {
      if (!isFinal || this.#left > shortLengthMax)
        return invalid('a control frame is fragmented or too long');
      this.#control = new Uint8Array(this.#left);
      return null;
    }
    // [MQTT-6.0.0-1]
    if (opcode === Opcode.text) {
      return {
        status: Status.notBinary,
        fault: 'a text frame was received, expected binary frames only',
      };
    }
    const isFirst = this.#fragments === 0;
    if (opcode !== (isFirst ? Opcode.binary : Opcode.continuation)) {
      return invalid(`a frame has the unexpected opcode ${opcode}`);
    }
    this.#messageBytes = (isFirst ? 0 : this.#messageBytes) + this.#left;
    if (this.#messageBytes > this.messageBytesMax) {
      return { status: Status.tooLarge, fault: 'a message is too large' };
    }
    this.#fragments = isFinal ? 0 : this.#fragments + 1;
    const fragmentsMax = Math.max(fragmentsMin, this.messageBytesMax / 256);
    return this.#fragments > fragmentsMax ? invalid('a message has too many fragments') : null;
  }

  #endFrame(): void {
    const opcode = this.#first & 0x0f;
    if (opcode === Opcode.ping) this.ping = this.#control;
    else if (opcode === Opcode.close) this.ending = endingOf(this.#control!);
    this.#control = null;
    this.#headerAt = 0;
    this.#headerBytes = 2;
  }

  /** It may overwrite the masked bytes. */
  #unmask(from: Uint8Array, start: number, size: number, into: Uint8Array, at: number): void {
    // Views pay off only for longer payloads.
    if (size < 256) {
      this.#unmaskBytes(from, start, size, into, at);
      return;
    }
    const headSize = -(from.byteOffset + start) & 3;
    this.#unmaskBytes(from, start, headSize, from, start);
    const wordsStart = start + headSize;
    const words = new Int32Array(from.buffer, from.byteOffset + wordsStart, (size - headSize) >> 2);
    maskView.setInt32(0, this.#mask);
    const [mask] = maskWord;
    for (let index = 0; index < words.length; index += 1) words[index] ^= mask;
    const tailStart = wordsStart + words.byteLength;
    this.#unmaskBytes(from, tailStart, start + size - tailStart, from, tailStart);
    into.set(from.subarray(start, start + size), at);
  }

  #unmaskBytes(from: Uint8Array, start: number, size: number, into: Uint8Array, at: number): void {
    let mask = this.#mask;
    for (let done = 0; done < size; done += 1) {
      mask = (mask << 8) | (mask >>> 24);
      into[at + done] = from[start + done] ^ mask;
    }
    this.#mask = mask;
  }
}

function invalid(fault: string): Ending {
  return { status: Status.protocol, fault };
}

/** Reads the payload of a Close frame. The answer repeats its status. */
function endingOf(payload: Uint8Array): Ending {
  if (payload.length === 0) return { status: Status.normal, fault: null };
  const status = payload.length === 1 ? 0 : (payload[0] << 8) | payload[1];
  const isValid =
    (status >= 1000 && status <= 1003) ||
    (status >= 1007 && status <= 1014) ||
    (status >= 3000 && status <= 4999);
  return isValid ? { status, fault: null } : invalid('a Close frame has an invalid status');
}

/** The header of a final frame with `length` bytes of payload, followed by `room` unset bytes. */
export function frameHeader(opcode: number, length: number, room = 0): Uint8Array {
  const lengthBytes = length <= shortLengthMax ? 0 : length <= 0xffff ? 2 : 8;
  const bytes = Buffer.allocUnsafe(2 + lengthBytes + room);
  bytes[0] = finalBit | opcode;
  bytes[1] = lengthBytes === 0 ? length : lengthBytes === 2 ? length16 : length64;
  for (let at = 1 + lengthBytes, rest = length; at > 1; at -= 1, rest >>>= 8) bytes[at] = rest;
  return bytes;
}

/** A final frame with a copy of `payload`. */
export function frameOf(opcode: number, payload: Uint8Array): Uint8Array {
  const frame = frameHeader(opcode, payload.length, payload.length);
  frame.set(payload, frame.length - payload.length);
  return frame;
}
