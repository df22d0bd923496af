/** Detects when a page comes back online or its tab becomes visible. */
import { type Listenable, listen } from '../listen.ts';

interface Page extends Listenable {
  readonly document?: Listenable & { readonly visibilityState: string };
}

/**
 * Calls `wake` on each such event; never outside a page.
 * @returns a function that removes the listeners
 */
export function onWake(wake: () => void, page: Page = globalThis as Page): () => void {
  const stopOnline = listen(page, 'online', wake);
  const stopVisible = listen(page.document, 'visibilitychange', () => {
    if (page.document!.visibilityState === 'visible') wake();
  });
  return () => {
    stopOnline();
    stopVisible();
  };
}
