/** Formats a JSON log line as readable text: time, level, message, fields. */

const levelNames: Readonly<Record<number, string>> = {
  20: 'DEBUG',
  30: 'INFO ',
  40: 'WARN ',
  50: 'ERROR',
};

/** Values that need no quotes. All others are quoted, so that they cannot forge a line. */
const plain = /^[\w.:/@+-]+$/;

/** `2026-01-02T03:04:05.678Z INFO  message key=value` */
export function prettyLine(json: string): string {
  const { level, time, msg, ...fields } = JSON.parse(json) as Record<string, unknown>;
  const words = [String(time), levelNames[level as number] ?? String(level), String(msg)];
  for (const [name, value] of Object.entries(fields)) {
    const text = typeof value === 'string' ? value : JSON.stringify(value);
    words.push(`${name}=${plain.test(text) ? text : escaped(JSON.stringify(value))}`);
  }
  return `${words.join(' ')}\n`;
}

/** JSON leaves some characters as they are that a terminal acts on, or does not show. */
function escaped(json: string): string {
  return json.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, char => `\\u{${char.codePointAt(0)!.toString(16)}}`);
}
