/** The light or dark theme. Follows the system unless the user saved a choice in this browser. */
import { effect, type Signal, signal } from '@preact/signals';

export type Theme = 'system' | 'light' | 'dark';

const key = 'godwit-theme';
const kept = localStorage.getItem(key);

export const theme: Signal<Theme> = signal(kept === 'light' || kept === 'dark' ? kept : 'system');

effect(() => {
  const { value } = theme;
  const { dataset } = document.documentElement;
  if (value === 'system') {
    delete dataset.theme;
    localStorage.removeItem(key);
  } else {
    dataset.theme = value;
    localStorage.setItem(key, value);
  }
});

/** Calls back whenever colours may have changed. @returns a function that ends it */
export function onColours(changed: () => void): () => void {
  const system = matchMedia('(prefers-color-scheme: dark)');
  system.addEventListener('change', changed);
  const stop = theme.subscribe(() => queueMicrotask(changed));
  return () => {
    system.removeEventListener('change', changed);
    stop();
  };
}
