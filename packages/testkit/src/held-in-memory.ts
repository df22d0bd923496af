/** Checks whether objects can be garbage-collected, for memory leak tests. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { systemClock } from '@godwit/runtime';

/** Collects garbage. @returns how many `objects` survive; the most recent ones may linger */
export async function heldInMemory(objects: readonly WeakRef<object>[]): Promise<number> {
  setFlagsFromString('--expose-gc');
  const collect: () => void = runInNewContext('gc');
  // a WeakRef holds its object until the turn that made or read it has ended
  await new Promise<void>(resolve => systemClock.defer(resolve));
  collect();
  return objects.filter(object => object.deref() !== undefined).length;
}
