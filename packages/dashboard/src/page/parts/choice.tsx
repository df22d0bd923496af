/** A choice among a few options, all visible at once. */

interface Props<T> {
  /** For a screen reader. */
  readonly label: string;
  readonly options: readonly (readonly [value: T, name: string])[];
  readonly value: T;
  readonly onChoice: (value: T) => void;
}

export function Choice<T extends string | number>({ label, options, value, onChoice }: Props<T>) {
  return (
    <fieldset class="choice">
      <legend class="hidden">{label}</legend>
      {options.map(([option, name]) => (
        <label key={option}>
          <input
            type="radio"
            name={label}
            class="hidden"
            checked={option === value}
            onChange={() => onChoice(option)}
          />
          {name}
        </label>
      ))}
    </fieldset>
  );
}
