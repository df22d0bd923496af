/** Detects when a page comes back online or its tab becomes visible. */

interface Emitter {
  addEventListener(type: string, listener: () => void): void;
  removeEventListener(type: string, listener: () => void): void;
}

interface Page {
  readonly document?: Emitter & { readonly visibilityState: string };
}

/**
 * Calls `wake` on each such event; never outside a page.
 * @returns a function that removes the listeners
 */
export function onWake(
  wake: () => void,
  page: Page & Partial<Emitter> = globalThis as Page,
): () => void {
  const { document } = page;
  const onVisible = (): void => {
    if (document?.visibilityState === 'visible') wake();
  };
  page.addEventListener?.('online', wake);
  document?.addEventListener('visibilitychange', onVisible);
  return () => {
    page.removeEventListener?.('online', wake);
    document?.removeEventListener('visibilitychange', onVisible);
  };
}
