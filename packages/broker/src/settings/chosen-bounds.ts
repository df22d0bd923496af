/**
 * The limits that hold strictly only if a user has set them. In place of the others, the broker does
 * what loses no message: a queue gets a share of a pool, and a window follows its client's pace.
 */

export const chosenBoundNames = [
  'queueMessagesMax',
  'queueBytesMax',
  'inflightMax',
  'slowClientTimeoutMs',
] as const;

export type ChosenBounds = { [name in (typeof chosenBoundNames)[number]]?: number | undefined };
export type QueueBounds = Pick<ChosenBounds, 'queueMessagesMax' | 'queueBytesMax'>;

/** Takes over the bounds that the user has set. An explicit `undefined` takes a choice back. */
export function chooseBounds(chosen: ChosenBounds, limits: Readonly<ChosenBounds>): ChosenBounds {
  for (const name of chosenBoundNames) if (name in limits) chosen[name] = limits[name];
  return chosen;
}
