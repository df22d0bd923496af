/** Calls the machines of a cluster with this machine's certificate. */
import { type MachineNetwork, systemNetwork } from './inspect-machine.ts';
import type { MachineFolder } from './machine-folder.ts';
import { NotYet } from './member-changes.ts';
import type { MemberCalls } from './member-port.ts';
import { addressOf, type Member, type Members, ownMember, Port } from './members.ts';

export class ClusterCaller {
  readonly own: Member;
  members: Members;
  readonly #network: MachineNetwork;
  /** Read once, since a machine that leaves deletes its files. */
  readonly #pem: MachineFolder['pem'];

  constructor(folder: MachineFolder, network: MachineNetwork = systemNetwork) {
    const { members, server } = folder.readMembers();
    this.members = members;
    this.own = ownMember(members, server);
    this.#network = network;
    this.#pem = folder.pem;
  }

  /** Asks this machine, or else the first other one that answers. */
  async call<Call extends keyof MemberCalls>(
    call: Call,
    body: Parameters<MemberCalls[Call]>[0],
  ): Promise<Awaited<ReturnType<MemberCalls[Call]>>> {
    const isOwn = ({ server }: Member): number => Number(server === this.own.server);
    let failure: unknown;
    for (const { link } of this.members.machines.toSorted((a, b) => isOwn(b) - isOwn(a))) {
      try {
        return await this.#network.call(addressOf(link, Port.members), this.#pem, call, body);
      } catch (error) {
        if (!(error instanceof NotYet)) throw error;
        failure ??= error;
      }
    }
    throw failure;
  }
}
