/** Takes a payload apart into its fields, to chart the numbers and to compare two messages. */
import { exactJson, isContainer } from './exact-json.ts';
import { shortPayload, textOf } from './payload.ts';

/** Upper bound on the fields of one payload. Further ones are ignored. */
const fieldsMax = 500;
/** Anything nested deeper counts as one field. */
const depthMax = 16;

/** The name under which a payload that is a single value is shown. Its path is empty. */
export const fieldName = (path: string): string => path || 'value';

/** The text of each value by its path, such as `ENERGY.Power` or `phases.0`. */
function fieldsOf(payload: Uint8Array): ReadonlyMap<string, string> {
  const text = textOf(payload);
  const json = exactJson(text ?? '');
  if (json === undefined) return new Map([['', text ?? shortPayload(payload)]]);
  const fields = new Map<string, string>();
  const visit = (value: unknown, path: readonly string[]): void => {
    if (fields.size >= fieldsMax) return;
    const inner = isContainer(value) && path.length < depthMax ? Object.entries(value) : [];
    if (inner.length === 0) fields.set(path.join('.'), JSON.stringify(value));
    for (const [key, child] of inner) visit(child, [...path, key]);
  };
  visit(json, []);
  return fields;
}

function numberOf(text: string | undefined): number | undefined {
  const value = /^\s*[-+]?\d+(\.\d+)?(e[-+]?\d+)?\s*$/i.test(text ?? '')
    ? Number(text)
    : Number.NaN;
  return Number.isFinite(value) ? value : undefined;
}

/** The numbers of a payload by their paths. */
export function numbersOf(payload: Uint8Array): ReadonlyMap<string, number> {
  const numbers = new Map<string, number>();
  for (const [path, text] of fieldsOf(payload)) {
    const value = numberOf(text);
    if (value !== undefined) numbers.set(path, value);
  }
  return numbers;
}

export interface FieldChange {
  readonly path: string;
  /** Undefined if the field is new. */
  readonly before: string | undefined;
  /** Undefined if the field is gone. */
  readonly after: string | undefined;
  /** Undefined unless both values are numbers. */
  readonly difference: number | undefined;
}

/** The fields that differ between two payloads. */
export function changesOf(earlier: Uint8Array, later: Uint8Array): readonly FieldChange[] {
  const [old, fresh] = [fieldsOf(earlier), fieldsOf(later)];
  return [...new Set([...fresh.keys(), ...old.keys()])].flatMap(path => {
    const [before, after] = [old.get(path), fresh.get(path)];
    if (before === after) return [];
    const [from, to] = [numberOf(before), numberOf(after)];
    const difference = from === undefined || to === undefined ? undefined : to - from;
    return [{ path, before, after, difference }];
  });
}

/** Fields that describe the device or the message, and not what is measured. */
const incidental =
  /(^|[._])(battery|linkquality|rssi|signal|uptime\w*|heap|seq|time|timestamp|ts|last_seen|update|wifi)($|[._])/i;

/**
 * Sorts fields for charts: first the measured numbers that change, then the other measured ones, and
 * last such as the battery.
 * @param series the values of a field; null where a message lacked it
 * @returns all fields, and the measured ones that change
 */
export function rankedFields(
  paths: readonly string[],
  series: (path: string) => readonly (number | null)[],
): Record<'all' | 'changing', readonly string[]> {
  const changes = (path: string): boolean => {
    const values = series(path);
    const first = values.find(value => value !== null);
    return values.some(value => value !== null && value !== first);
  };
  const ranks = Map.groupBy(
    paths,
    path => (incidental.test(path) ? 2 : 0) + (changes(path) ? 0 : 1),
  );
  return { all: [0, 1, 2, 3].flatMap(rank => ranks.get(rank) ?? []), changing: ranks.get(0) ?? [] };
}
