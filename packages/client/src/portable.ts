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

/** `URL.parse()`: returns null for an invalid URL. */
export function parseUrl(text: string): URL | null {
  try {
    return new URL(text);
  } catch {
    return null;
  }
}
