/** For options that may be given several times. */

/** Appends a value to the earlier values of a repeatable option. */
export function append(text: string, texts: readonly string[] = []): readonly string[] {
  return [...texts, text];
}
