/** Converts between the value of a setting and the text that the user edits. */

/** `list`: a value on each line. `pairs`: `name=value` on each line. `commas`: a list in one line. */
export type TextKind = 'text' | 'number' | 'list' | 'pairs' | 'commas';

export function settingText(kind: TextKind, value: unknown): string {
  if (value === undefined || value === null) return '';
  if (kind !== 'pairs') return [value].flat().join(kind === 'commas' ? ', ' : '\n');
  return Object.entries(value)
    .flatMap(([name, values]) => [values].flat().map(one => `${name}=${one}`))
    .join('\n');
}

/**
 * @returns undefined for an empty field. Text that is no number stays text, for the API to refuse.
 * @throws RangeError if a line of pairs has no `=`
 */
export function settingValue(kind: TextKind, text: string): unknown {
  if (text.trim() === '') return undefined;
  if (kind === 'text') return text;
  if (kind === 'number')
    return /^\s*-?\d[\d_]*(\.\d+)?\s*$/.test(text) ? Number(text.replaceAll('_', '')) : text;
  if (kind === 'commas') return text.split(',').flatMap(one => one.trim() || []);
  const lines = text.split(/\r?\n/).filter(line => line.trim() !== '');
  if (kind === 'list') return lines;
  const byName = Map.groupBy(lines.map(pairOf), ([name]) => name);
  return Object.fromEntries(
    Array.from(byName, ([name, pairs]) => [
      name,
      pairs.length === 1 ? pairs[0][1] : pairs.map(([, value]) => value),
    ]),
  );
}

function pairOf(line: string): readonly [name: string, value: string] {
  const at = line.indexOf('=');
  if (at < 0) throw new RangeError(`"${line}": expected name=value`);
  return [line.slice(0, at).trim(), line.slice(at + 1).trim()];
}
