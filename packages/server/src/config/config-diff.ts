/** Compares two configurations key by key, in a readable order. */

/** A changed leaf value. A list of strings counts as one value. */
export interface ConfigChange {
  /** The key's path, such as `limits.inflightMax` or `listeners.0.port`. */
  readonly path: string;
  /** The old value; undefined if the key was added. */
  readonly before: unknown;
  /** The new value; undefined if the key was removed. */
  readonly after: unknown;
}

export function configDiff(before: object, after: object): readonly ConfigChange[] {
  const [old, now] = [configLeaves(before), configLeaves(after)];
  return [...new Set([...old.keys(), ...now.keys()])]
    .filter(path => JSON.stringify(old.get(path)) !== JSON.stringify(now.get(path)))
    .map(path => ({ path, before: old.get(path), after: now.get(path) }));
}

/** Every value by its key, as `limits.inflightMax`. */
export function configLeaves(config: object): ReadonlyMap<string, unknown> {
  const values = new Map<string, unknown>();
  const visit = (value: unknown, path: string): void => {
    if (value === undefined) return;
    const isTable = typeof value === 'object' && value !== null;
    const isList = Array.isArray(value) && value.every(item => typeof item !== 'object');
    if (!isTable || isList) values.set(path, value);
    else {
      for (const [key, child] of Object.entries(value)) {
        visit(child, path === '' ? key : `${path}.${key}`);
      }
    }
  };
  visit(config, '');
  return values;
}
