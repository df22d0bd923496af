/** `godwit cluster homes`: sets the number of homes, and follows the shares as they move. */
import type { ClusterStatus } from '@godwit/admin';
import { systemClock } from '@godwit/runtime';
import type { Command } from 'commander';
import { type AdminClient, ApiError } from '../ctl/admin-client.ts';
import { UsageError } from '../usage-error.ts';

const pollMs = 1_000;
/** Covers a takeover of the first home, which serves the API. */
const failuresMax = 60;
/** The command gives up after this many 401s. A login made during the home's restart may cause one. */
const refusalsMax = 3;

/** Resolves with the line to print. */
export async function setHomes(api: AdminClient, command: Command): Promise<string> {
  const count: number = command.processedArgs[0];
  const wanted = count === 1 ? '1 home' : `${count} homes`;
  await api.call('put /cluster/homes', { body: { count } });
  const hint = '"godwit cluster status" shows the progress';
  if (command.opts().detach) return `the cluster is changing to ${wanted}; ${hint}`;
  let failures = 0;
  let refusals = 0;
  let shown = '';
  for (;;) {
    await new Promise<void>(resolve => systemClock.after(pollMs, resolve));
    try {
      const progress = progressOf((await api.poll('get /cluster'))!, count);
      if (progress === null) return `the cluster has ${wanted}`;
      if (progress !== shown) process.stderr.write(`${progress}\n`);
      shown = progress;
      failures = 0;
    } catch (cause) {
      if (cause instanceof ApiError && cause.status === 401) refusals += 1;
      if (cause instanceof UsageError || refusals === refusalsMax) {
        const message = `the cluster is changing to ${wanted}, but this command cannot follow it`;
        throw new Error(`${message}: ${(cause as Error).message}`, { cause });
      }
      failures += 1;
      if (failures < failuresMax) continue;
      throw new Error(`${(cause as Error).message}; ${hint}`, { cause });
    }
  }
}

/** Returns null when the change is complete. @throws Error if the cluster wants another number */
function progressOf({ homes, sharesToMove = 0 }: ClusterStatus, count: number): string | null {
  const staying = homes?.filter(({ isLeaving }) => !isLeaving).length ?? 1;
  if (staying !== count) throw new Error(`the number of homes is now set to ${staying}`);
  const absent = homes?.find(({ state }) => state !== 'serving');
  if (absent !== undefined) return `waiting for home ${absent.name}`;
  const isComplete = sharesToMove === 0 && (homes?.length ?? 1) === count;
  return isComplete ? null : `shares to move: ${sharesToMove}`;
}
