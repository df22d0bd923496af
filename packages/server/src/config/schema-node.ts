/**
 * The tables of keys as a JSON Schema. This module finds the node at a
 * path, describes the expected value, and converts environment and command line strings.
 */
import type { Key, KeyType } from '@godwit/runtime/config-keys';
import { configType, type Path } from './schema.ts';

export type { Path };

/** The part of JSON Schema that the configuration uses. */
export interface SchemaNode {
  readonly type: 'object' | 'array' | 'string' | 'integer' | 'number' | 'boolean';
  readonly description?: string;
  readonly default?: unknown;
  readonly properties?: Readonly<Record<string, SchemaNode>>;
  readonly required?: readonly string[];
  /** Describes each entry of a table whose names the user chooses. */
  readonly additionalProperties?: SchemaNode | false;
  readonly items?: SchemaNode;
  /** The alternatives of a key that takes a word or a number. Such a node has no `type`. */
  readonly anyOf?: readonly SchemaNode[];
  readonly enum?: readonly string[];
  readonly minimum?: number;
  readonly maximum?: number;
  readonly minItems?: number;
  readonly maxItems?: number;
  readonly maxLength?: number;
  /** Whether the value must be hidden in output. */
  readonly secret?: boolean;
}

/** The schema of the whole configuration. */
export const rootNode: SchemaNode = nodeOf(configType);

function nodeOf(
  type: KeyType,
  { help = type.help, default: fallback }: Partial<Key> = {},
): SchemaNode {
  return {
    ...(help !== undefined && { description: help }),
    ...(fallback !== undefined && { default: fallback }),
    ...fieldsOf(type),
    ...(type.isSecret && { secret: true }),
  } as SchemaNode;
}

function fieldsOf(type: KeyType): object {
  switch (type.kind) {
    case 'boolean':
      return { type: 'boolean' };
    case 'integer':
    case 'number':
      return { type: type.kind, minimum: type.min, maximum: type.max };
    case 'text':
      return { type: 'string', minLength: type.min, maxLength: type.max };
    case 'httpUrl':
      return { type: 'string', format: 'uri', maxLength: type.max };
    case 'word':
      return { type: 'string', enum: type.words };
    case 'either':
      return { anyOf: type.types.map(one => nodeOf(one)) };
    case 'list': {
      const least = type.min !== undefined && { minItems: type.min };
      return { type: 'array', items: nodeOf(type.item), ...least, maxItems: type.max };
    }
    case 'map':
      return { type: 'object', additionalProperties: nodeOf(type.item) };
    case 'table': {
      const keys = Object.entries(type.keys);
      const required = keys.filter(([, key]) => key.isRequired).map(([name]) => name);
      return {
        type: 'object',
        properties: Object.fromEntries(keys.map(([name, key]) => [name, nodeOf(key.type, key)])),
        ...(required.length > 0 && { required }),
        additionalProperties: false,
      };
    }
  }
}

/** Returns the schema node at `path`; undefined for an unknown key. */
export function nodeAt(path: Path): SchemaNode | undefined {
  let node: SchemaNode | undefined = rootNode;
  for (const step of path) {
    if (node?.type === 'array') node = /^\d{1,4}$/.test(step) ? node.items : undefined;
    else if (node?.properties !== undefined && Object.hasOwn(node.properties, step)) {
      node = node.properties[step];
    } else if (node?.additionalProperties && step !== '__proto__') node = node.additionalProperties;
    else return undefined;
  }
  return node;
}

/** The TOML heading of a top-level table, and the keys below it. */
export function sectionOf(
  name: string,
  node: SchemaNode,
): { heading: string; keys: [string, SchemaNode][] } {
  const keys = Object.entries((node.items ?? (node.additionalProperties || node)).properties ?? {});
  if (node.items !== undefined) return { heading: `[[${name}]]`, keys };
  return { heading: node.additionalProperties ? `[${name}.NAME]` : `[${name}]`, keys };
}

/** `an integer from 1 to 65,535`, `"pretty" or "json"`, … */
export function expectation(node: SchemaNode): string {
  if (node.anyOf !== undefined) return node.anyOf.map(expectation).join(' or ');
  if (node.enum !== undefined) {
    return node.enum.map(value => JSON.stringify(value)).join(' or ');
  }
  switch (node.type) {
    case 'integer':
      return `an integer from ${grouped(node.minimum ?? 0)} to ${grouped(node.maximum ?? 0)}`;
    case 'number':
      return `a number from ${grouped(node.minimum ?? 0)} to ${grouped(node.maximum ?? 0)}`;
    case 'boolean':
      return 'true or false';
    case 'string':
      return `a text of 1 to ${node.maxLength} characters`;
    case 'array':
      return `a list of ${node.minItems ?? 0} to ${node.maxItems} ${node.items?.type === 'string' ? 'texts' : 'tables'}`;
    case 'object':
      return 'a table';
  }
}

/** Converts a string to the node's type, or returns it unchanged if that is impossible. */
export function valueOfText(node: SchemaNode, text: string): unknown {
  if ((node.anyOf ?? [node]).some(({ type }) => type === 'boolean'))
    return text === 'true' ? true : text === 'false' ? false : text;
  if (node.type === 'number') return /^[+-]?\d+(\.\d+)?$/.test(text) ? Number(text) : text;
  return (node.anyOf ?? [node]).some(({ type }) => type === 'integer') &&
    /^[+-]?\d[\d_]*$/.test(text)
    ? Number(text.replaceAll('_', ''))
    : text;
}

/** Writes an integer with commas. `toLocaleString` would load 3 MB of locale data at each start. */
function grouped(value: number): string {
  return `${value}`.replace(/\B(?=(\d{3})+$)/g, ',');
}
