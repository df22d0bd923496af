/** The functions of expressions that add, drop, rename and flatten the fields of an object. */
import { type Environment, Optional } from '@marcbachmann/cel-js';
import { entriesOf, isJsonObject, resultLengthMax } from './exact-json.ts';

export function registerMapFunctions(environment: Environment): void {
  environment
    .registerFunction(
      'map.with(map): map',
      (map: object, more: object) => new Map([...entriesOf(map), ...entriesOf(more)]),
    )
    .registerFunction('map.without(dyn): map', (map: object, names: unknown) => {
      const dropped = new Set([names].flat());
      return new Map(entriesOf(map).filter(([name]) => !dropped.has(name)));
    })
    .registerFunction(
      'map.withoutNulls(): map',
      (map: object) => new Map(entriesOf(map).filter(([, value]) => value !== null)),
    )
    .registerFunction(
      'map.rename(string, string): map',
      (map: object, from: string, to: string) => {
        const entries = entriesOf(map);
        const isPresent = entries.some(([name]) => name === from);
        const kept = entries.filter(([name]) => name === from || name !== to || !isPresent);
        return new Map(kept.map(([name, value]) => [name === from ? to : name, value]));
      },
    )
    .registerFunction('map.flatten(): map', (map: object) => new Map(flatten(map)))
    .registerFunction(
      'coalesce(dyn, dyn): dyn',
      (value: unknown, fallback: unknown) =>
        (value instanceof Optional ? value.orValue(null) : value) ?? fallback,
    );
}

/** Turns nested objects and lists into fields with joined names, as `energy_power_0`. @throws RangeError */
export function flatten(map: object): [string, unknown][] {
  const fields = new Map<string, unknown>();
  let length = 0;
  const add = (name: string, value: unknown): void => {
    length += name.length;
    if (length > resultLengthMax)
      throw new RangeError('the names of the fields are larger than 16 MiB');
    if (Array.isArray(value) || isJsonObject(value)) {
      for (const [part, inner] of entriesOf(value)) add(`${name}_${part}`, inner);
    } else if (fields.has(name)) {
      throw new RangeError(`two fields would be named ${JSON.stringify(name.slice(0, 64))}`);
    } else fields.set(name, value);
  };
  for (const [name, value] of entriesOf(map)) add(name, value);
  return [...fields];
}
