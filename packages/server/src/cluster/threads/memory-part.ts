/** Divides a node's memory among homes that run on threads, and so cannot share one pool. */
import { divideMemory } from '@godwit/runtime/memory';
import { clusterHomesMax } from '../../config/cluster-config.ts';
import type { HomeRole } from '../../home/server-host.ts';

const budgetBytesMin = 64 * 1024 ** 2;
const nodesMin = 3;

/**
 * The number of homes that a node has to run after the death of one other node.
 * @param homesPerNode the homes that each node adds; null if an operator chooses the number of homes
 */
export function memoryParts(homes: number, nodes: number, homesPerNode: number | null): number {
  if (homesPerNode === null && nodes === 2) return homes;
  const planned = Math.max(nodesMin, nodes);
  const expected = Math.min(clusterHomesMax, planned * (homesPerNode ?? 0));
  return Math.ceil(Math.max(homes, expected) / (planned - 1));
}

/** Makes the home that starts on this thread plan with one of `parts` parts of the memory. */
export function takeMemory(parts: number): Pick<HomeRole, 'limitsOf'> {
  divideMemory(parts);
  return {
    limitsOf(limits) {
      const { memoryBudgetBytes: whole } = limits;
      if (!whole) return limits;
      return { ...limits, memoryBudgetBytes: Math.max(budgetBytesMin, Math.floor(whole / parts)) };
    },
  };
}
