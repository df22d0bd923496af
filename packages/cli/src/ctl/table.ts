/** Formats rows as a text table with columns sized to their content. */

export type Row = Readonly<Record<string, unknown>>;

/** @param columns in this order; headings in capitals */
export function table(rows: readonly Row[], columns: readonly string[]): string {
  const lines = [
    columns.map(name => name.toUpperCase()),
    ...rows.map(row => columns.map(name => plain(row[name]))),
  ];
  const widths = columns.map((_, at) =>
    lines.reduce((width, line) => Math.max(width, line[at].length), 0),
  );
  return lines
    .map(
      line =>
        `${line
          .map((cell, at) => cell.padEnd(widths[at]))
          .join('  ')
          .trimEnd()}\n`,
    )
    .join('');
}

/** Replaces control characters, so that a client's text cannot move the cursor. */
function plain(value: unknown): string {
  if (value === null || value === undefined) return '-';
  return String(value).replace(/\p{Cc}/gu, '�');
}
