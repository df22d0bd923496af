/** Reads and writes little-endian integers of up to 48 bits, without range checks. */

const two32 = 0x1_0000_0000;

export function readUint16(bytes: Uint8Array, at: number): number {
  return bytes[at] | (bytes[at + 1] << 8);
}

export function writeUint16(bytes: Uint8Array, at: number, value: number): number {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  return at + 2;
}

export function readUint32(bytes: Uint8Array, at: number): number {
  return (bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16) | (bytes[at + 3] << 24)) >>> 0;
}

export function writeUint32(bytes: Uint8Array, at: number, value: number): number {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
  return at + 4;
}

/** 48 bits hold log positions, delivery numbers, and milliseconds since 1970. */
export function readUint48(bytes: Uint8Array, at: number): number {
  const high = readUint16(bytes, at + 4);
  // Without floating-point arithmetic, V8 keeps a small result in its field and allocates nothing.
  return high === 0 ? readUint32(bytes, at) : readUint32(bytes, at) + high * two32;
}

export function writeUint48(bytes: Uint8Array, at: number, value: number): number {
  writeUint32(bytes, at, value >>> 0);
  return writeUint16(bytes, at + 4, value / two32);
}
