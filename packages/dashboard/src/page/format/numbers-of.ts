/** Extracts the numbers to chart from a payload. */

const numbersMax = 3;

/** Returns a bare number as `value`, or the first three numeric fields of a JSON object. */
export function numbersOf(text: string): Readonly<Record<string, number>> {
  const found: unknown = parsed(text);
  if (typeof found === 'number') return { value: found };
  if (typeof found !== 'object' || found === null || Array.isArray(found)) return {};
  const fields = Object.entries(found).filter(([, value]) => typeof value === 'number');
  return Object.fromEntries(fields.slice(0, numbersMax));
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
