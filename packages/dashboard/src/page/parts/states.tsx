/** Placeholders for the loading, empty and failed states. */
import type { ComponentChildren } from 'preact';
import { Icon } from './icon.tsx';
import './states.css';

interface Props {
  readonly title: string;
  readonly children?: ComponentChildren;
}

/** An empty state with an explanation and a next step. */
export function Empty({ title, children }: Props) {
  return (
    <div class="state">
      <h2>{title}</h2>
      {children && <p class="quiet">{children}</p>}
    </div>
  );
}

export function Failed({ why, retry }: { readonly why: string; readonly retry?: () => unknown }) {
  return (
    <div class="state failed" role="alert">
      <Icon name="warning" />
      <p>{why}</p>
      {retry && (
        <button type="button" onClick={() => void retry()}>
          Try again
        </button>
      )}
    </div>
  );
}

export function Loading() {
  return (
    <p class="state loading quiet" role="status">
      Loading…
    </p>
  );
}
