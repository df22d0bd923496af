/**
 * Reads how much memory the process may use. The launcher needs the figure before any TypeScript
 * can run, so this is plain JavaScript.
 *
 * Node's own figure comes from libuv, which reads only the process's own cgroup. Under cgroup v1 it
 * also takes the soft limit for a limit, although the kernel ends no process for that.
 */

/**
 * The lowest of the machine's memory and the limits of the cgroup and its parents, in bytes.
 *
 * @param {(path: string) => string} [read] returns a file's text, or '' if there is none
 * @param {number} [nodeBytes] Node's figure, which is 0 or very large without a limit
 * @returns {number}
 */
export function memoryLimitBytes(read = readOrEmpty, nodeBytes = process.constrainedMemory()) {
  const groups = read('/proc/self/cgroup');
  const v1 = /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*)$/m.exec(groups)?.[1];
  const levels = (v1 ?? /^0::(.*)$/m.exec(groups)?.[1])?.split('/') ?? [];
  // A container may have its own cgroup at the top of the mount, and lack the folders of its path.
  const folders = levels.includes('..')
    ? []
    : levels.map((_, n) => levels.slice(0, n + 1).join('/'));
  const mount = v1 === undefined ? '/sys/fs/cgroup' : '/sys/fs/cgroup/memory';
  /** @type {(name: string, pattern?: RegExp) => number[]} */
  const numbers = (name, pattern = /^(\d+)/) =>
    folders.map(folder => Number(pattern.exec(read(`${mount}${folder}/${name}`))?.[1]));
  const limits =
    v1 === undefined
      ? [nodeBytes, ...numbers('memory.max'), ...numbers('memory.high')]
      : [
          numbers('memory.soft_limit_in_bytes').includes(nodeBytes) ? 0 : nodeBytes,
          ...numbers('memory.limit_in_bytes'),
          ...numbers('memory.stat', /^hierarchical_memory_limit (\d+)/m),
        ];
  const machineBytes = process.getBuiltinModule('node:os').totalmem();
  return Math.min(machineBytes, ...limits.filter(bytes => bytes > 0));
}

/**
 * The size of Node's heap that suits a memory budget, in MiB. It is half of a small budget, which is
 * also Node's own choice, and three quarters of each byte above 4 GiB.
 *
 * @param {number} budgetBytes
 * @returns {number}
 */
export function heapMibFor(budgetBytes) {
  const mib = budgetBytes / 2 ** 20;
  return Math.floor(mib / 2 + Math.max(0, mib - 4096) / 4);
}

/** @param {string} path */
function readOrEmpty(path) {
  try {
    return process.getBuiltinModule('node:fs').readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
