/**
 * The help texts of the broker's features and limits. They are written as comments in the broker's
 * sources, and packing builds them into a JSON file beside this module.
 */
import { existsSync, readFileSync } from 'node:fs';

/** Exists in a checkout only. */
const brokerSources = new URL('../../../broker/src/settings/', import.meta.url);

/** The help text of each feature and limit, by its name. */
export function brokerFieldTexts(): ReadonlyMap<string, string> {
  return new Map(
    existsSync(brokerSources)
      ? [...fieldTexts('features.ts', 'Features'), ...fieldTexts('limits.ts', 'Limits')]
      : JSON.parse(readFileSync(new URL('field-texts.json', import.meta.url), 'utf8')),
  );
}

/** The comment before each field of an interface, in one line. */
function fieldTexts(file: string, name: string): [string, string][] {
  const source = readFileSync(new URL(file, brokerSources), 'utf8');
  const body = new RegExp(`export interface ${name} \\{(.*?)\\n\\}`, 's').exec(source)?.[1] ?? '';
  const fields = body.matchAll(/\/\*\*(.*?)\*\/\s*(\w+)\??:/gs);
  return Array.from(fields, ([, comment, name]) => [
    name,
    comment.replace(/\s*\n\s*\* ?|\s+/g, ' ').trim(),
  ]);
}
