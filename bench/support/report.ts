/** How benchmarks summarise and print what they saw. */

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
}

/** Prints rows under a head, columns aligned: the first to the left, the others to the right. */
export function table(
  head: readonly string[],
  rows: readonly (readonly string[])[],
  isMarkdown: boolean = false,
): void {
  const widths = head.map((name, i) => Math.max(name.length, ...rows.map(row => row[i].length)));
  const pad = (cell: string, i: number): string =>
    i === 0 ? cell.padEnd(widths[i]) : cell.padStart(widths[i]);
  const line = (cells: readonly string[]): string =>
    isMarkdown ? `| ${cells.map(pad).join(' | ')} |` : cells.map(pad).join('  ').trimEnd();
  const rule = `|${widths.map((width, i) => `${'-'.repeat(width + 1)}${i === 0 ? '-' : ':'}|`).join('')}`;
  const [first, ...others] = [head, ...rows].map(line);
  console.log([first, ...(isMarkdown ? [rule] : []), ...others].join('\n'));
}

/** A number in three or four digits, with its thousands apart; '–' where there is none. */
export function shortNumber(value: number | undefined): string {
  if (value === undefined || Number.isNaN(value)) return '–';
  const rounded = Math.abs(value) >= 1000 ? Math.round(value) : Number(value.toPrecision(3));
  return rounded.toLocaleString('en', { maximumFractionDigits: 6 });
}
