/** Reads text files in the encodings that editors save: UTF-8, UTF-16 and Windows-1252. */
import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { userInfo } from 'node:os';

/** Reads a file with {@link decodeText}. @throws Error with the system's `code` */
export function readTextFile(file: string): string {
  return decodeText(readFileSync(file));
}

/**
 * Decodes a file and removes byte order marks, also those that `cat` leaves at the start of later
 * lines. A line that is not valid UTF-8 is read as Windows-1252. Line ends stay as they are.
 */
export function decodeText(bytes: Buffer): string {
  return decoded(bytes).replace(/^\uFEFF/gm, '');
}

/** Removes the indents and trailing blanks from a PEM text, which OpenSSL does not accept. */
export function trimPem(text: string): string {
  return text
    .split(/\r\n?|\n/)
    .map(line => line.trim())
    .join('\n');
}

/** Explains a failed read; the text continues a sentence that starts with the file's name. */
export function whyUnreadable(error: unknown): string {
  const { code } = error as NodeJS.ErrnoException;
  if (code === 'ENOENT') return 'does not exist';
  if (code === 'EISDIR') return 'is a folder, not a file';
  const isDenied = code === 'EACCES' || code === 'EPERM';
  return `cannot be read (${code})${isDenied ? ` by ${processUser()}` : ''}`;
}

/** The user of this process, for messages: `user godwit`, or `user 1000` if it has no name. */
export function processUser(): string {
  try {
    return `user ${userInfo().username}`;
  } catch {
    return `user ${process.geteuid?.()}`;
  }
}

/** The kind of UTF-16 with which a text begins; undefined for other encodings. */
export function utf16Of([first, second]: Uint8Array): 'utf-16le' | 'utf-16be' | undefined {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  return (first === 0xfe && second === 0xff) || (first === 0 && second > 0)
    ? 'utf-16be'
    : undefined;
}

function decoded(bytes: Buffer): string {
  const utf16 = utf16Of(bytes);
  if (utf16 !== undefined) return new TextDecoder(utf16).decode(bytes);
  if (isUtf8(bytes)) return bytes.toString();
  const windows = new TextDecoder('windows-1252');
  return bytes.toString('latin1').replace(/[^\n]+/g, raw => {
    const line = Buffer.from(raw, 'latin1');
    // Without `stream`, some versions of Node decode Latin-1 instead.
    return isUtf8(line) ? line.toString() : windows.decode(line, { stream: true });
  });
}
