/** Calls the machines of a cluster with this machine's certificate, and shows a change's progress. */
import { sleep, systemClock } from '@godwit/runtime';
import {
  addressOf,
  callMember,
  type MachineFolder,
  type MemberCalls,
  type Members,
  NotYet,
  Port,
} from '@godwit/server/cluster';

const pollMs = 1_000;
const silenceMsMax = 60_000;

export class ClusterCaller {
  readonly name: string;
  members: Members;
  readonly #server: string;
  readonly #folder: MachineFolder;
  /** Read once, since a machine that leaves deletes its files. */
  readonly #pem: MachineFolder['pem'];

  constructor(folder: MachineFolder) {
    const { members, server } = folder.readMembers();
    this.members = members;
    this.name = members.machines.find(one => one.server === server)?.name ?? '';
    this.#server = server;
    this.#folder = folder;
    this.#pem = folder.pem;
  }

  /** Asks this machine, or else the first other one that answers. */
  async call<Call extends keyof MemberCalls>(
    call: Call,
    body: Parameters<MemberCalls[Call]>[0],
  ): Promise<Awaited<ReturnType<MemberCalls[Call]>>> {
    const isOwn = ({ server }: { server: string }): number => Number(server === this.#server);
    let failure: unknown;
    for (const { link } of this.members.machines.toSorted((a, b) => isOwn(b) - isOwn(a))) {
      try {
        return await callMember(addressOf(link, Port.members), this.#pem, call, body);
      } catch (error) {
        if (!(error instanceof NotYet)) throw error;
        failure ??= error;
      }
    }
    throw failure;
  }

  /** Prints the progress until nothing remains to be done, or too few machines have joined. */
  async follow(): Promise<void> {
    for (let shown = ''; ; await sleep(systemClock, pollMs)) {
      const { progress, members } = await patiently(() => this.call('progress', {}));
      // A machine may not have read the change yet.
      if (members.version < this.members.version) continue;
      this.members = members;
      if (progress === null) return;
      if (progress !== shown) process.stderr.write(`${progress}\n`);
      if (members.machines.length < 3) return;
      shown = progress;
    }
  }

  /** Waits until this machine has stopped and deleted its data, or for a minute if it is not running. */
  async whenErased(): Promise<void> {
    for (let waitedMs = 0; this.#folder.isMember && waitedMs < silenceMsMax; waitedMs += pollMs) {
      await sleep(systemClock, pollMs);
    }
  }
}

/** Repeats a call for up to a minute while it fails with `NotYet`, and says once why it waits. */
export async function patiently<T>(call: () => Promise<T>): Promise<T> {
  const untilMs = systemClock.monotonicMs() + silenceMsMax;
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof NotYet) || systemClock.monotonicMs() > untilMs) throw error;
      if (attempt === 3) process.stderr.write(`${error.message}; trying again for a minute\n`);
    }
    await sleep(systemClock, pollMs);
  }
}
