/** Applies a change of stored client limits without undoing the API's unstored changes. */
import type { ClientLimitRule } from '@godwit/broker';

type Rules = readonly ClientLimitRule[];

/** @returns `inUse` with the differences between `before` and `after`; null if there are none */
export function changedLimits(inUse: Rules, before: Rules = [], after: Rules = []): Rules | null {
  const [old, fresh] = [new Set(before), new Set(after)];
  const differing = [...before, ...after].filter(rule => old.has(rule) !== fresh.has(rule));
  if (differing.length === 0) return null;
  const names = new Set(differing.map(nameOf));
  return [
    ...inUse.filter(rule => !names.has(nameOf(rule))),
    ...after.filter(rule => names.has(nameOf(rule))),
  ];
}

function nameOf({ kind, value }: ClientLimitRule): string {
  return `${kind}:${value}`;
}
