/** Finds out which state a machine is in, from its data directory and from the machines that run. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import type { Address, ClusterConfig } from '../../config/cluster-config.ts';
import type { MachineFolder } from './machine-folder.ts';
import type { MachineFacts } from './machine-states.ts';
import { NotYet } from './member-changes.ts';
import { callMember } from './member-port.ts';
import { addressOf, type Member, type Members, ownMember, Port } from './members.ts';

/** A machine that has not answered a question for this long counts as not running. */
const answerMs = 3_000;

/** The other machines, and this machine's addresses. Tests replace them. */
export interface MachineNetwork {
  readonly call: typeof callMember;
  /** False only if the host is certainly not an address of this machine. */
  isOwnHost(host: string): Promise<boolean>;
}

export const systemNetwork: MachineNetwork = {
  call: callMember,
  async isOwnHost(host) {
    const server = createServer().listen({ host, port: 0 });
    const fault = await once(server, 'listening').catch(error => error.code);
    server.close();
    return fault !== 'EADDRNOTAVAIL';
  },
};

export interface Inspection {
  /** The machine's `[cluster]`, if it has a configuration. */
  readonly configured?: Pick<ClusterConfig, 'node' | 'link'> | undefined;
  /** Skips asking the other machines whether they have removed this one. A node does that itself. */
  readonly isStarting?: boolean | undefined;
  /** A list that the caller has, and that may be newer than any other. */
  readonly newest?: Members | undefined;
  /** Whether something outside the data directory shows that the machine has had a cluster. */
  readonly hadCluster?: (() => Promise<boolean>) | undefined;
}

/**
 * Also deletes the keys and the data that a machine still has after it has left.
 * @throws ClusterRefusal if the list of machines cannot be read
 */
export async function inspectMachine(
  folder: MachineFolder,
  { configured, isStarting, newest, hadCluster }: Inspection,
  network: MachineNetwork = systemNetwork,
): Promise<MachineFacts> {
  const isConfigured = configured !== undefined;
  const bare = { dataDir: folder.dataDir, isConfigured, isRunning: false, isReconfigured: false };
  if (folder.isRecovering) return { ...bare, state: 'recovering' };
  if (folder.hasLeft) {
    await folder.erase();
    return { ...bare, state: 'left' };
  }
  if (!folder.isMember) return { ...bare, state: (await hadCluster?.()) ? 'emptied' : 'new' };
  const saved = folder.readMembers();
  const own = ownMember(saved.members, saved.server);
  const [runner, lists] = await Promise.all([
    whoRuns(folder, own, network),
    isStarting ? [] : listsOfOthers(folder, network),
  ]);
  const [members] = [saved.members, newest ?? saved.members, ...lists].sort(
    (a, b) => b.version - a.version,
  );
  const isReconfigured =
    configured !== undefined && (configured.node !== own.name || configured.link !== own.link);
  const facts = { ...bare, joined: { own, members }, isRunning: runner === 'this', isReconfigured };
  const listed = members.machines.find(({ server }) => server === own.server);
  if (runner === 'another') return { ...facts, state: 'clone' };
  if (facts.isRunning) return { ...facts, state: listed?.state ?? 'leaving' };
  if (listed === undefined) {
    await folder.checkUnused();
    await folder.erase();
    return { ...bare, state: 'left' };
  }
  const isMoved = isReconfigured || !(await network.isOwnHost(addressOf(own.link, 0).host));
  return { ...facts, state: isMoved ? 'moved' : listed.state };
}

/** The lists of those other machines that answer. */
export async function listsOfOthers(
  folder: MachineFolder,
  network: MachineNetwork,
): Promise<Members[]> {
  const { members, server } = folder.readMembers();
  const { pem } = folder;
  const asking = members.machines
    .filter(one => one.server !== server)
    .map(({ link }) =>
      network.call(addressOf(link, Port.members), pem, 'members', {}, soon()).catch(() => []),
    );
  return (await Promise.all(asking)).flat();
}

/** Whether a machine of any cluster answers at one of these member ports. */
export function isAnyRunning(
  addresses: readonly Address[],
  network: MachineNetwork = systemNetwork,
): Promise<boolean> {
  return Promise.any(addresses.map(one => network.call(one, {}, 'authority', {}, soon()))).then(
    () => true,
    () => false,
  );
}

/**
 * Says on which data directory the machine at `own.link` runs. A clone has all the files of its
 * original, so this creates a new file, and asks that machine whether it sees it.
 */
async function whoRuns(
  folder: MachineFolder,
  own: Member,
  network: MachineNetwork,
): Promise<'this' | 'another' | 'none'> {
  const [address, { pem }] = [addressOf(own.link, Port.members), folder];
  const name = `probe-${randomBytes(8).toString('hex')}`;
  try {
    // After a replacement, another machine may answer at the address.
    const { machines } = await network.call(address, pem, 'members', {}, soon());
    if (machines.some(one => one.link === own.link && one.server !== own.server)) return 'none';
    await folder.write(name, '');
    const { isSeen } = await network.call(address, pem, 'sees', { name }, soon());
    return isSeen ? 'this' : 'another';
  } catch (error) {
    if (error instanceof NotYet) return 'none';
    // The disk is full, or the node is of a version without that call. Its lock shows it too.
    return await folder.checkUnused().then(
      () => 'another' as const,
      () => 'this' as const,
    );
  } finally {
    await folder.remove(folder.path(name));
  }
}

function soon(): AbortSignal {
  return AbortSignal.timeout(answerMs);
}
