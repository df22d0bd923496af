/** A number in a table. Zero is dimmed. */

interface Props {
  readonly value: number;
  readonly format: (value: number) => string;
}

export function Amount({ value, format }: Props) {
  return <span class={value === 0 ? 'quiet' : undefined}>{format(value)}</span>;
}
