/** The part of Buffer that programs use in pages: bytes whose `toString` decodes them. */
const utf8 = new TextDecoder();

export class PagePayload extends Uint8Array {
  /** @param encoding 'utf8' (default), 'hex' or 'base64' */
  override toString(encoding = 'utf8'): string {
    if (/^utf-?8$/i.test(encoding)) return utf8.decode(this);
    const bytes = Array.from(this);
    if (encoding === 'hex') return bytes.map(byte => byte.toString(16).padStart(2, '0')).join('');
    if (encoding === 'base64') return btoa(bytes.map(byte => String.fromCharCode(byte)).join(''));
    throw new RangeError(`the encoding is ${encoding}; expected utf8, hex or base64`);
  }
}
