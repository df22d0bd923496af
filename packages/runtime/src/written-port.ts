/** Reads the port from the text of a URL, because `URL` hides a port that is its scheme's default. */

/** Returns undefined if the valid URL `text` names no port. */
export function writtenPort(text: string): number | undefined {
  const port = /^[^/]*\/\/[^/?#]*:(\d+)(?:[/?#]|$)/.exec(text.trim())?.[1];
  return port === undefined ? undefined : Number(port);
}
