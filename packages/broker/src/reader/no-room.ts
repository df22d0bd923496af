/** Tells the operator which new flow, stream or work queue a full storage has refused. */
import { type Engine, EngineError } from '@godwit/storage';

export function noRoomFor(kind: string, name: string): EngineError {
  const what = `the new ${kind === 'dead' ? 'queue' : kind} "${name}"`;
  return new EngineError('full', `the storage has no room for ${what}; make room, or leave it out`);
}

/** Raises the data format that the named flow, stream or work queue needs. */
export async function raiseFormatFor(
  kind: string,
  name: string,
  engine: Engine,
  format: number,
): Promise<void> {
  await engine.useFormat?.(format).catch(error => {
    throw error.code === 'full' ? noRoomFor(kind, name) : error;
  });
}
