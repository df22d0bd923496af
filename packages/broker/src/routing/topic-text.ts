/** Finds the characters of a topic that cannot be shown, and quotes topics for error messages. */

const space = 0x20;
const numberSign = 0x23;
const plus = 0x2b;
const slash = 0x2f;
const tilde = 0x7e;

const controlCharacter = /[\p{Cc}\p{Noncharacter_Code_Point}]/u;
/** Characters that are invisible, or that change how a terminal shows the text around them. */
const unprintable = /[\p{C}\p{Zl}\p{Zp}]/gu;
/** Upper bound on a quoted topic before escaping, in characters. */
const shownLengthMax = 120;

/**
 * The number of levels of a plain topic, or 0 for any other. A plain topic has only printable ASCII
 * and no wildcard, so it is valid without further checks.
 */
export function plainLevelsOf(bytes: Uint8Array, start: number, end: number): number {
  let levels = start < end ? 1 : 0;
  for (let i = start; i < end; i += 1) {
    const byte = bytes[i];
    if (byte > slash && byte <= tilde) continue;
    if (byte === slash) levels += 1;
    else if (byte < space || byte > tilde || byte === plus || byte === numberSign) return 0;
  }
  return levels;
}

/** Node's fastest way from bytes to text. It also works on a plain `Uint8Array`. */
const { latin1Slice } = Buffer.prototype;

/** The text of a topic that {@link plainLevelsOf} has found to be plain. */
export function plainTextOf(bytes: Uint8Array, start: number, end: number): string {
  return latin1Slice.call(bytes, start, end);
}

export function hasControlCharacter(topic: string): boolean {
  return controlCharacter.test(topic);
}

/** Quotes, escapes and shortens a topic or filter that a client has sent. */
export function quotedTopic(topic: string): string {
  const shown = topic.length > shownLengthMax ? `${topic.slice(0, shownLengthMax)}…` : topic;
  return printable(JSON.stringify(shown));
}

/** Shortens a text, and escapes what a terminal or an MQTT string must not have. */
export function printable(text: string, lengthMax: number = text.length): string {
  const shown = text.length > lengthMax ? `${text.slice(0, lengthMax)}…` : text;
  return shown.replace(unprintable, char => `\\u{${char.codePointAt(0)!.toString(16)}}`);
}
