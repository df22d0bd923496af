/** Parses JSON so that `JSON.stringify` writes each number as it came, even one of 20 digits. */

interface RawJson {
  rawJSON?(text: string): object;
  isRawJSON?(value: unknown): boolean;
}

/** Browsers without these functions round numbers to double precision. */
const { rawJSON, isRawJSON } = JSON as RawJson;

/** @returns undefined if `text` is not JSON */
export function exactJson(text: string): unknown {
  try {
    return JSON.parse(text, (_, value: unknown, context?: { source?: string }) =>
      typeof value === 'number' && rawJSON && context?.source ? rawJSON(context.source) : value,
    );
  } catch {
    return undefined;
  }
}

/** Whether a value of {@link exactJson} is an object or an array. */
export function isContainer(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !isRawJSON?.(value);
}
