/** The last step of `leave`: no key and no data of the cluster stays on the machine. */
import { type Clock, sleep } from '@godwit/runtime';
import { inspectMachine, type MachineNetwork, systemNetwork } from './inspect-machine.ts';
import type { MachineFolder } from './machine-folder.ts';
import type { Members } from './members.ts';

const pollMs = 1_000;
/** A node needs up to this long to hand over, stop its log server and delete its data. */
const stopMsMax = 90_000;

/**
 * After the cluster has removed this machine: waits until its keys and its data are deleted. A
 * running node deletes them when it stops; otherwise this function does.
 * @param members a list that no longer has this machine
 */
export async function finishLeaving(
  folder: MachineFolder,
  members: Members,
  clock: Clock,
  network: MachineNetwork = systemNetwork,
): Promise<void> {
  for (let waitedMs = 0; waitedMs < stopMsMax; waitedMs += pollMs) {
    // A node that is stopping holds its lock, or deletes the files that are being read.
    const facts = await inspectMachine(folder, { newest: members }, network).catch(() => null);
    if (facts?.state === 'left') return;
    await sleep(clock, pollMs);
  }
  throw new Error(
    `the cluster has removed this machine, but ${folder.dataDir} still has its keys; stop the ` +
      'node, and run "godwit cluster leave" again',
  );
}
