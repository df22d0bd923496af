/** Stand-ins for standard functions that Node 20, older browsers or React Native lack. */

/** `Promise.withResolvers()`: a promise and the two functions that settle it. */
export function withResolvers<T>(): PromiseWithResolvers<T> {
  const result = {} as PromiseWithResolvers<T>;
  result.promise = new Promise((resolve, reject) => {
    result.resolve = resolve;
    result.reject = reject;
  });
  return result;
}

const urlParts =
  /^([a-z][\w+.-]*:)\/\/(?:([^:/?#]*)(?::([^/?#]*))?@)?((\[[\da-f:.]+\]|[^\s:/?#@[]+)(?::(\d{1,5}))?)(\/[^?#]*)?(\?[^#]*)?(?:#|$)/i;

/**
 * `new URL()`. The `URL` of React Native finds a host and a path only after `http:` and `https:`, so
 * there the result is a plain object with the fields that the client reads.
 * @throws TypeError for an invalid URL
 */
export function newUrl(given: string | URL): URL {
  if (new URL('ws://a').host === 'a') return new URL(given);
  const href = `${given}`.trim();
  const parts = urlParts.exec(href);
  if (!parts) throw new TypeError('Invalid URL');
  const [
    ,
    scheme,
    username = '',
    password = '',
    host,
    hostname,
    port = '',
    pathname = '/',
    search = '',
  ] = parts;
  const fields = { href, username, password, host, hostname, port, pathname, search };
  return { ...fields, protocol: scheme.toLowerCase(), toString: () => href } as URL;
}

/** `controller.abort(reason)`. Up to version 0.86, the signals of React Native drop the reason. */
export function abortWith(controller: AbortController, reason: unknown): void {
  if (!('reason' in controller.signal)) Object.assign(controller.signal, { reason });
  controller.abort(reason);
}

/** `signal.throwIfAborted()` */
export function throwIfAborted(signal: AbortSignal): void {
  if (signal.aborted) throw signal.reason;
}

/** `URL.parse()`: returns null for an invalid URL. */
export function parseUrl(text: string): URL | null {
  try {
    return newUrl(text);
  } catch {
    return null;
  }
}

/** The class name of a built-in object. Unlike `instanceof`, it works across Jest's contexts. */
function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

/** `Error.isError()`: also true for an error from another context, such as Node's own under Jest. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || tagOf(value) === 'Error';
}

/** Views an ArrayBuffer, or another context's bytes, as a Uint8Array. Other values pass unchanged. */
export function asBytes<T>(value: T | ArrayBuffer): T | Uint8Array {
  if (typeof value !== 'object' || value instanceof Uint8Array) return value as T;
  const tag = tagOf(value);
  if (tag === 'ArrayBuffer') return new Uint8Array(value as ArrayBuffer);
  if (tag !== 'Uint8Array') return value as T;
  const { buffer, byteOffset, byteLength } = value as ArrayBufferView;
  return new Uint8Array(buffer, byteOffset, byteLength);
}

/** The text of a thrown value; empty if it has none. */
export function errorText(error: unknown): string {
  const { message, code } = Object(error);
  // Node's error for a refused connection to several addresses has only a code.
  return [message, code, error].find(one => typeof one === 'string' && one !== '') ?? '';
}
