/** Formats the value and the age of a retained message for one line of a terminal. */
import { isUtf8 } from 'node:buffer';
import type { ApiItem } from '@godwit/admin/internal';
import { systemClock } from '@godwit/runtime';

type Retained = ApiItem<'get /retained'>;

const lettersMax = 100;
const units = [
  ['d', 86_400],
  ['h', 3_600],
  ['min', 60],
] as const;

/** Formats a time span in its largest unit, as `3d` or `12s`. */
export function spanText(seconds: number): string {
  const [unit, size] = units.find(([, length]) => seconds >= length) ?? ['s', 1];
  return `${Math.max(0, Math.floor(seconds / size))}${unit}`;
}

export const valueColumns = ['age', 'publisher', 'value'] as const;

/** Adds the {@link valueColumns} to a retained message from the API. */
export function withValue(
  message: Retained,
): Omit<Retained, 'publisher'> & Record<(typeof valueColumns)[number], string | null> {
  const { setAtSeconds, publisher, payloadBase64 = '', payloadBytes } = message;
  const bytes = Buffer.from(payloadBase64, 'base64');
  const text =
    bytes.length > 0 && isUtf8(bytes)
      ? bytes.toString().replace(/\s+/g, ' ')
      : `(${payloadBytes} bytes)`;
  return {
    ...message,
    age: setAtSeconds ? spanText(systemClock.wallMs() / 1000 - setAtSeconds) : null,
    publisher: publisher || null,
    value: text.length > lettersMax ? `${text.slice(0, lettersMax)}…` : text,
  };
}
