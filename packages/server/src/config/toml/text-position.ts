/** Finds a character of a string value in a TOML file. */

/** One character of a string in double quotes, after any line continuations before it. */
const escaped = /(?:\\[ \t]*\r?\n\s*)*(?:\\(?:u\w{4}|U\w{8}|x\w{2}|.)|.)/gs;
/** One character of a string in single quotes. */
const literal = /./gs;

/**
 * @param line the line of `key`, counted from 1
 * @param offset the index of the character in the value
 * @returns `LINE:COLUMN`, or null if the key is not found there
 */
export function textPosition(
  file: string,
  line: number,
  key: string,
  offset: number,
): string | null {
  const lineStart = file.split('\n', line - 1).join('\n').length;
  const opening = new RegExp(`\\b${key}["']?\\s*=\\s*(?:("""|''')(?:\\r?\\n)?|(["']))`, 'g');
  opening.lastIndex = lineStart;
  const match = opening.exec(file);
  if (match === null) return null;
  const characters = file
    .slice(opening.lastIndex)
    .matchAll((match[1] ?? match[2])[0] === '"' ? escaped : literal);
  const end = opening.lastIndex + (characters.drop(offset).next().value?.index ?? 0);
  const lines = file.slice(0, end).split('\n');
  return `${lines.length}:${lines.at(-1)!.length + 1}`;
}
