/** The codecs that need no other package. Each of the others has its own entry. */
import { utf8Decoder } from '@godwit/protocol/internal';

/** Turns a value into the bytes of a payload, and back. */
export interface Codec<T = unknown> {
  /** The default Content Type of the messages. */
  readonly contentType?: string;
  /** Whether the bytes are UTF-8 text. Sets the Payload Format Indicator. */
  readonly isText?: boolean;
  /** @throws Error if the format cannot express the value */
  encode(value: T): Uint8Array | string;
  /** @throws Error if the bytes are not in this format */
  decode(bytes: Uint8Array): T;
}

const utf8 = utf8Decoder({ fatal: true, ignoreBOM: true });

/** JSON. Decoding skips a byte order mark. Ill-formed UTF-8 is an error. */
export function json<T = unknown>(): Codec<T> {
  return {
    contentType: 'application/json',
    isText: true,
    encode(value) {
      const encoded: string | undefined = JSON.stringify(value);
      if (encoded === undefined) throw new TypeError('the value cannot be encoded as JSON');
      return encoded;
    },
    decode: bytes => JSON.parse(utf8.decode(bytes).replace(/^\ufeff/, '')),
  };
}

/** UTF-8 text. Ill-formed bytes are an error. */
export function text(): Codec<string> {
  return {
    contentType: 'text/plain; charset=utf-8',
    isText: true,
    encode: value => value,
    decode: bytes => utf8.decode(bytes),
  };
}

/** The bytes as they are. */
export function bytes(): Codec<Uint8Array> {
  return { encode: value => value, decode: value => value };
}
