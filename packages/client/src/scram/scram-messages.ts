/** Parses the server's SCRAM messages (RFC 5802, section 7) and escapes user names. */
import { utf8Decoder } from '@godwit/protocol/internal';

/** The server's first message. */
export interface ServerFirst {
  /** The client's nonce followed by the server's. */
  readonly nonce: string;
  readonly salt: Uint8Array<ArrayBuffer>;
  readonly iterations: number;
}

const serverFirst =
  /^r=(?<nonce>[!-+\--~]+),s=(?<salt>[^,]+),i=(?<iterations>[1-9]\d{0,9})(?:,.*)?$/s;
const serverFinal = /^(?:v=(?<signature>[^,]+)|e=(?<error>[^,]+))(?:,.*)?$/s;

const utf8 = utf8Decoder({ fatal: true, ignoreBOM: true });

/** @throws Error if the message is malformed or demands an extension (`m=`); none is supported */
export function parseServerFirst(text: string): ServerFirst {
  const { nonce, salt, iterations } = serverFirst.exec(text)?.groups ?? {};
  if (nonce === undefined) throw new Error('the first message of the server is not valid SCRAM');
  return { nonce, salt: bytesOf(salt), iterations: Number(iterations) };
}

/**
 * Returns the signature in the server's final message.
 * @throws Error if the message has no signature or reports an error
 */
export function parseServerFinal(text: string): Uint8Array<ArrayBuffer> {
  const { signature, error } = serverFinal.exec(text)?.groups ?? {};
  if (error !== undefined) throw new Error(`the server refuses: ${error}`);
  if (signature === undefined) throw new Error('the server sent no signature');
  return bytesOf(signature);
}

/** Escapes a prepared user name for the client's first message. */
export function escapedName(name: string): string {
  return name.replaceAll('=', '=3D').replaceAll(',', '=2C');
}

/** @throws Error if the data is not UTF-8 */
export function textOf(data: Uint8Array | undefined): string {
  try {
    return utf8.decode(data);
  } catch {
    throw new Error('the message of the server is not UTF-8');
  }
}

export function base64(bytes: Uint8Array): string {
  return btoa(String.fromCharCode(...bytes));
}

function bytesOf(text: string): Uint8Array<ArrayBuffer> {
  try {
    return Uint8Array.from(atob(text), character => character.charCodeAt(0));
  } catch {
    throw new Error('the server sent invalid base64');
  }
}
