/** A form beside the content. On narrow screens it is collapsed above the content. */
import type { ComponentChildren, Ref } from 'preact';
import { useMemo } from 'preact/hooks';
import './side-form.css';

interface Props {
  readonly title: string;
  /** Opens the form on narrow screens too. */
  readonly isWanted?: boolean;
  /** Receives the form element. */
  readonly element?: Ref<HTMLFormElement>;
  readonly onSubmit: (fields: FormData) => Promise<void>;
  readonly children: ComponentChildren;
}

export function SideForm({ title, isWanted = false, element, onSubmit, children }: Props) {
  const hasRoom = useMemo(() => matchMedia('(min-width: 64rem)').matches, []);
  return (
    <details class="side" open={isWanted || hasRoom}>
      <summary>
        <h2>{title}</h2>
      </summary>
      <form
        ref={element}
        onSubmit={event => {
          event.preventDefault();
          void onSubmit(new FormData(event.currentTarget));
        }}
      >
        {children}
      </form>
    </details>
  );
}

/** A field of a form, as text; empty where there is none. */
export function textOf(fields: FormData, name: string): string {
  return String(fields.get(name) ?? '');
}
