/** Counts the syncs in the output of `strace -f`. */

/** The value of strace's `-e` that {@link syncsIn} needs. */
export const syncCalls = 'trace=openat,pwrite64,fsync,fdatasync';

/** Counts the successful syncs, and the writes to files that were opened with O_DSYNC. */
export function syncsIn(trace: string): number {
  const isSyncing = new Map<string, boolean>();
  /** The flags of each thread's last `openat`, whose result may be on a later line. */
  const flags = new Map<string, string>();
  let count = 0;
  for (const line of trace.split('\n')) {
    const [, thread, call = ''] = /^(\d+) +(.*)/.exec(line) ?? [];
    if (call.startsWith('openat(')) flags.set(thread, call);
    const opened = /openat.* = (\d+)$/.exec(call)?.[1];
    if (opened !== undefined) isSyncing.set(opened, flags.get(thread)!.includes('O_DSYNC'));
    const written = /^pwrite64\((\d+),/.exec(call)?.[1] ?? '';
    if (/f(data)?sync[( ].* = 0$/.test(call) || isSyncing.get(written)) count += 1;
  }
  return count;
}
