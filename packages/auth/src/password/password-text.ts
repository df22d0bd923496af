/** Turns the bytes of a password or token into exactly the text that the client sent. */
import { isUtf8 } from 'node:buffer';

/** Keeps a byte order mark: dropping it would turn three bytes into an empty password. */
const utf8 = new TextDecoder('utf-8', { ignoreBOM: true });

/** Undefined if the bytes are not UTF-8, so that different bytes never give the same text. */
export function passwordText(bytes: Uint8Array | undefined): string | undefined {
  return bytes !== undefined && isUtf8(bytes) ? utf8.decode(bytes) : undefined;
}
