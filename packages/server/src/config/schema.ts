/**
 * Checks a configuration against the tables of keys in `sections`, and fills in their defaults. A
 * validation library would take a tenth of a small broker's memory for this.
 */
import { type Key, type KeyTable, type KeyType, table } from '@godwit/runtime/config-keys';
import type { Config } from './config.ts';
import { sections } from './config-sections.ts';

/** Names of keys and, in arrays, decimal indexes. */
export type Path = readonly string[];

/** The place of a value that is wrong or missing, or of an unknown key. */
export interface SchemaIssue {
  readonly path: Path;
  readonly isUnknownKey?: true;
}

export const configType: KeyType = table(sections);

/** @returns `config` only if there is no issue */
export function readConfig(given: object): { config?: Config; issues: SchemaIssue[] } {
  const issues: SchemaIssue[] = [];
  const config = read(configType, given, [], issues) as Config;
  return issues.length === 0 ? { config, issues } : { issues };
}

function read(type: KeyType, given: unknown, path: Path, issues: SchemaIssue[]): unknown {
  const readItem = (item: KeyType, value: unknown, name: string | number): unknown =>
    read(item, value, [...path, `${name}`], issues);
  if (type.kind === 'list' && Array.isArray(given)) {
    const items = given.map((value, at) => readItem(type.item, value, at));
    if (items.length < (type.min ?? 0) || items.length > type.max) issues.push({ path });
    return items;
  }
  if (type.kind === 'map' && isTable(given)) {
    const entries = Object.entries(given).filter(([name]) => name !== '__proto__');
    return Object.fromEntries(
      entries.map(([name, value]) => [name, readItem(type.item, value, name)]),
    );
  }
  if (type.kind === 'table' && isTable(given)) {
    const { length } = issues;
    const filled = readTable(type.keys, given, path, issues);
    return type.complete && issues.length === length ? type.complete(filled as never) : filled;
  }
  if (!accepts(type, given)) issues.push({ path });
  return type.kind === 'httpUrl' && typeof given === 'string' ? given.trim() : given;
}

function readTable(
  keys: KeyTable,
  given: Record<string, unknown>,
  path: Path,
  issues: SchemaIssue[],
): object {
  const filled: Record<string, unknown> = {};
  for (const [name, key] of Object.entries(keys)) {
    const value = given[name] === undefined ? fallbackOf(key) : given[name];
    const isDefault = given[name] === undefined && !hasTable(value);
    if (value === undefined ? key.isRequired : !isDefault)
      filled[name] = read(key.type, value, [...path, name], issues);
    else if (value !== undefined || name in given) filled[name] = value;
  }
  for (const name of Object.keys(given))
    if (!Object.hasOwn(keys, name)) issues.push({ path: [...path, name], isUnknownKey: true });
  return filled;
}

function fallbackOf({ default: fallback, staysUnset }: Key): unknown {
  return staysUnset ? undefined : structuredClone(fallback);
}

/** A default with tables is read like a given value, which fills in the defaults of their keys. */
function hasTable(value: unknown): boolean {
  return [value].flat().some(isTable);
}

function isTable(value: unknown): value is Record<string, unknown> {
  return (
    typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Date)
  );
}

/** Whether a value fits a type that has no defaults to fill in. */
function accepts(type: KeyType, given: unknown): boolean {
  switch (type.kind) {
    case 'boolean':
      return typeof given === 'boolean';
    case 'integer':
    case 'number':
      return (
        (type.kind === 'integer' ? Number.isSafeInteger(given) : Number.isFinite(given)) &&
        (given as number) >= type.min &&
        (given as number) <= type.max
      );
    case 'text':
      return typeof given === 'string' && given.length >= type.min && given.length <= type.max;
    case 'httpUrl':
      return (
        typeof given === 'string' &&
        given.length <= type.max &&
        /^\s*https?:\/\//i.test(given) &&
        URL.canParse(given)
      );
    case 'word':
      return type.words.includes(given as string);
    case 'either':
      return type.types.some(one => {
        const issues: SchemaIssue[] = [];
        read(one, given, [], issues);
        return issues.length === 0;
      });
    default:
      return false;
  }
}
