/**
 * Stored settings as a TOML file, for `godwit ctl apply` and `export`. Each kind is a list of
 * tables: the kind `rule-sets` is `[[ruleSets]]`. The server checks the tables themselves.
 */
import type { SettingDocument, SettingName } from '@godwit/admin';
import { stringify } from 'smol-toml';
import { ConfigError, type ConfigIssue } from './config-error.ts';
import { Layers } from './layers.ts';

interface NamedDocument extends SettingName {
  readonly document: SettingDocument;
}

export interface SettingInFile extends NamedDocument {
  /** The place of a field, such as `rules.0.topics`, or of a character in its text. */
  placeOf(field?: string, offset?: number): string;
}

/** A client limit has no key `name`: its kind and value name it. */
const unnamed = 'client-limits';

/** Advice for tables that people expect to work in a settings file. */
const misplaced = new Map([
  ['users', 'cannot be applied; use "godwit ctl add-user" or "godwit ctl import-users"'],
  ['rules', 'need a rule set; write [[ruleSets]] with a name, then [[ruleSets.rules]]'],
]);

/** @throws ConfigError */
export function parseSettings(file: string, text: string): SettingInFile[] {
  const layers = new Layers();
  layers.addFile(file, text);
  const issues: ConfigIssue[] = [];
  const refuse = (path: string[], message: string): never[] => {
    issues.push({ place: layers.placeOf(path), message: `${path.join('.')} ${message}` });
    return [];
  };
  const settings = Object.entries(layers.value).flatMap(([list, tables]) => {
    const advice = misplaced.get(list);
    if (advice !== undefined) return refuse([list], advice);
    if (!Array.isArray(tables) || tables.some(table => typeof table !== 'object')) {
      return refuse([list], 'cannot be stored; expected tables such as [[ruleSets]] or [[flows]]');
    }
    const kind = list.replace(/[A-Z]/g, letter => `-${letter.toLowerCase()}`);
    return tables.flatMap((table, at) => {
      const { name, ...document } =
        kind === unnamed ? { ...table, name: `${table.kind}:${table.value}` } : table;
      if (typeof name !== 'string') return refuse([list, `${at}`], 'needs a name');
      const placeOf = (field = '', offset?: number): string =>
        layers.placeIn([list, `${at}`, ...(field === '' ? [] : field.split('.'))], offset);
      return [{ kind, name, document, placeOf }];
    });
  });
  if (issues.length > 0) throw new ConfigError(issues);
  return settings;
}

export function settingsToml(settings: readonly NamedDocument[]): string {
  const lists = Array.from(
    Map.groupBy(settings, ({ kind }) => kind),
    ([kind, some]) => [
      kind.replace(/-(.)/g, (_, letter) => letter.toUpperCase()),
      some.map(({ name, document }) => (kind === unnamed ? document : { name, ...document })),
    ],
  );
  return lists.length === 0 ? '' : `${stringify(Object.fromEntries(lists)).trim()}\n`;
}
