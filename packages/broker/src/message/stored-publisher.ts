/** Makes a retained message's publisher storable. A name from a hook or token may be no MQTT string. */
import { decodeUtf8 } from '@godwit/protocol/internal';

const bytesMax = 65_535;
/** A UTF-16 unit takes at most three bytes. */
const safeLength = bytesMax / 3;
const forbidden = /[\0\ud800-\udfff]/gu;

/** Cuts a name that is too long, and replaces U+0000 and lone surrogates with U+FFFD. */
export function storedPublisher(name: string): string {
  const fits = name.length <= safeLength || Buffer.byteLength(wellFormed(name)) <= bytesMax;
  return wellFormed(fits ? name : name.slice(0, safeLength));
}

/** Decodes a stored name. An ill-formed name must not keep the broker from starting. */
export function readPublisher(bytes: Uint8Array, start: number, end: number): string {
  try {
    return decodeUtf8(bytes, start, end);
  } catch {
    return Buffer.from(bytes.subarray(start, end)).toString();
  }
}

function wellFormed(name: string): string {
  return name.replace(forbidden, '\ufffd');
}
