/** Tells the broker which limits the user has set, because some hold strictly only then. */
import { defaultLimits, type Limits } from '@godwit/broker';
import { chosenBoundNames } from '@godwit/broker/internal';

/**
 * The limits, with `undefined` for each of `chosenBoundNames` that the user has left alone.
 * @param places where each configured key was set
 */
export function chosenLimits(limits: Limits, places: ReadonlyMap<string, string>): Partial<Limits> {
  const leftAlone = chosenBoundNames.filter(
    name => !places.has(`limits.${name}`) && limits[name] === defaultLimits[name],
  );
  return { ...limits, ...Object.fromEntries(leftAlone.map(name => [name, undefined])) };
}
