/** Memory that JavaScript holds, and what there is for it: of the machine, the container, V8's heap. */
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';

export interface MemoryUse {
  readonly bytes: number;
  /** Of what the process may have, whichever bound is nearest; 1 is the end. */
  readonly share: number;
}

/**
 * What a collection may free is in it, and comes down then; the memory of the process, as the system
 * sees it, never would.
 */
export function memoryUse(): MemoryUse {
  const { used_heap_size: heap, heap_size_limit: heapMax, external_memory } = getHeapStatistics();
  const bytes = heap + external_memory;
  return { bytes, share: Math.max(heap / heapMax, bytes / machineBytes()) };
}

let machine = 0;

/** Memory of the machine, or of the container if that has less. */
export function machineBytes(): number {
  // 0, or more than there is, where nothing constrains the process.
  if (machine === 0) machine = Math.min(process.constrainedMemory() || totalmem(), totalmem());
  return machine;
}
