/** Bounds the nesting of JSON before it is parsed, because the code that walks it is recursive. */

export const depthMax = 64;

const [quote, backslash, openList, closeList, openObject, closeObject] = Buffer.from('"\\[]{}');

export function isTooDeep(json: Uint8Array): boolean {
  // Each level of valid JSON takes two bytes.
  if (json.length <= 2 * depthMax) return false;
  let depth = 0;
  for (let at = 0; at < json.length; at += 1) {
    const byte = json[at];
    if (byte === quote) {
      for (at += 1; at < json.length && json[at] !== quote; at += 1) {
        if (json[at] === backslash) at += 1;
      }
    } else if (byte === closeList || byte === closeObject) depth -= 1;
    else if (byte === openList || byte === openObject) {
      depth += 1;
      if (depth > depthMax) return true;
    }
  }
  return false;
}
