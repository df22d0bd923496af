/**
 * Parses the head of an HTTP/1.x request (RFC 9112) strictly. A connection carries one request and
 * no body: it becomes a WebSocket or is closed.
 */

export interface RequestHead {
  readonly method: string;
  readonly url: string;
  /** Values by lower-case name, in an object without a prototype. */
  readonly headers: Readonly<Record<string, string | undefined>>;
}

const requestLine = /^([A-Z-]+) ([!-~\x80-\xff]+) HTTP\/1\.[01]$/;
const headerLine = /^[\w!#$%&'*+.^`|~-]+:[\t -~\x80-\xff]*$/;
/** If one of these headers is repeated, the first value counts, as in Node's HTTP server. */
const singleHeaders = new Set([
  'authorization',
  'host',
  'proxy-authorization',
  'referer',
  'user-agent',
]);

/** @param text Latin-1, without the empty line at its end. @returns null if it is malformed */
export function parseRequestHead(text: string): RequestHead | null {
  const lines = text.split('\r\n');
  const start = requestLine.exec(lines[0]);
  if (start === null) return null;
  const headers: Record<string, string> = Object.create(null);
  for (const line of lines.slice(1)) {
    if (!headerLine.test(line)) return null;
    const colon = line.indexOf(':');
    const name = line.slice(0, colon).toLowerCase();
    const value = valueFrom(line, colon + 1);
    if (headers[name] === undefined) headers[name] = value;
    else if (!singleHeaders.has(name)) headers[name] += `${name === 'cookie' ? ';' : ','} ${value}`;
  }
  return { method: start[1], url: start[2], headers };
}

/** Strips spaces and tabs. `trim` would also strip 0xA0, which may be part of a UTF-8 character. */
function valueFrom(line: string, offset: number): string {
  let start = offset;
  let end = line.length;
  while (start < end && line.charCodeAt(start) <= 0x20) start += 1;
  while (start < end && line.charCodeAt(end - 1) <= 0x20) end -= 1;
  return line.slice(start, end);
}
