/** Types of `memory-limit.js`. */

/**
 * The lowest of the machine's memory and the limits of the cgroup and its parents, in bytes.
 *
 * @param read returns a file's text, or '' if there is none
 * @param nodeBytes Node's figure, which is 0 or very large without a limit
 */
export function memoryLimitBytes(read?: (path: string) => string, nodeBytes?: number): number;

/** The size of Node's heap that suits a memory budget, in MiB. */
export function heapMibFor(budgetBytes: number): number;
