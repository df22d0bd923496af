/** Adds event listeners that are easy to remove again. */

/** An event target, or a global object that may not be one. */
export interface Listenable {
  addEventListener?(type: string, listener: () => void): void;
  removeEventListener?(type: string, listener: () => void): void;
}

/** Adds a listener if the target exists. Returns a function that removes the listener. */
export function listen(
  target: Listenable | undefined,
  type: string,
  listener: () => void,
): () => void {
  target?.addEventListener?.(type, listener);
  return () => target?.removeEventListener?.(type, listener);
}
