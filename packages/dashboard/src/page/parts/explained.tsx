/** A name that expands to show its description. */
import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import './explained.css';

interface Props {
  readonly name: string;
  /** Text between backticks is rendered as code. */
  readonly meaning: string;
  /** Shown below the explanation while it is open. */
  readonly children?: ComponentChildren;
}

export function Explained({ name, meaning, children }: Props) {
  const isOpen = useSignal(false);
  return (
    <details
      class="explained"
      onToggle={event => {
        isOpen.value = event.currentTarget.open;
      }}
    >
      <summary class="mono">{name}</summary>
      <p class="small">
        {meaning.split('`').map((text, at) => (at % 2 === 0 ? text : <code key={at}>{text}</code>))}
      </p>
      {isOpen.value && children}
    </details>
  );
}
