/** Finds in the nodes' reports the one machine that is sick while all others are well. */
import type { NodeHealth } from '../membership/node-health.ts';
import { cpu, disk, link, room } from './thresholds.ts';

/** The measurements of a node that is running and has joined. */
export interface NodeSample extends NodeHealth {
  readonly node: string;
}

export interface Sickness {
  readonly node: string;
  readonly cause: 'disk-full' | 'disk-failed' | 'disk-slow' | 'starved' | 'unsteady' | 'link';
  /** Continues the sentence "The node is set aside because …". */
  readonly description: string;
  /** The node at the other end, if only one link is bad. */
  readonly peer?: string | undefined;
}

export interface Diagnosis {
  /** Null unless exactly one machine explains all symptoms, and clearly differs from the others. */
  readonly sickness: Sickness | null;
  /** The symptoms that nodes have of their own, one for each such node. */
  readonly symptoms: readonly Sickness[];
  /** The nodes at the ends of bad links. */
  readonly badlyLinked: readonly string[];
  /** A node whose traffic makes most of its links late. */
  readonly saturatedNode: string | undefined;
}

export interface DiagnosisFacts {
  readonly samples: readonly NodeSample[];
  /** The nodes that have been heard before, and are silent now. */
  readonly absent: readonly string[];
  /** The room that the homes need on a machine. */
  readonly neededBytes: number;
  /** The node that is set aside now. */
  readonly aside: string | undefined;
  /** The node that runs the first home. */
  readonly first: string | undefined;
}

interface Symptom extends Sickness {
  /** Whether another machine is clearly better in this respect. */
  isBetter(other: NodeSample): boolean;
}

export function diagnose(facts: DiagnosisFacts): Diagnosis {
  const { samples, absent } = facts;
  const symptoms = [
    ...samples.flatMap(one => symptomOf(one, facts) ?? []),
    ...absent.flatMap(node => unsteadiness(node, samples) ?? []),
  ];
  const links = badLinks(samples);
  const found = {
    symptoms,
    badlyLinked: [...new Set(links.flat())],
    saturatedNode: saturatedNode(samples),
  };
  if (symptoms.length === 0) return { ...found, sickness: linkSickness(links, facts) };
  const [{ isBetter, ...sickness }] = symptoms;
  const standsOut =
    symptoms.length === 1 &&
    links.every(pair => pair.includes(sickness.node)) &&
    samples.every(one => one.node === sickness.node || isBetter(one));
  return { ...found, sickness: standsOut ? sickness : null };
}

function symptomOf(
  own: NodeSample,
  { samples, neededBytes, aside }: DiagnosisFacts,
): Symptom | null {
  const { node, diskError, pace, hungThread } = own;
  const [syncMs = 0] = own.syncsMs;
  const symptom = (
    cause: Symptom['cause'],
    description: string,
    isBetter: Symptom['isBetter'] = () => true,
  ): Symptom => ({ node, cause, description, isBetter });
  if (roomOf(own) < neededBytes * (node === aside ? room.margin : 1))
    return symptom(
      'disk-full',
      'its disk is almost full',
      one => roomOf(one) >= room.othersFactor * neededBytes,
    );
  if (diskError !== undefined) return symptom('disk-failed', `its disk fails with ${diskError}`);
  // A late node cannot time its disk, but it can tell that a call hangs.
  if (syncMs >= (pace.isLate ? disk.hungSyncMs : disk.slowSyncMs)) {
    const isFaster = ({ syncsMs }: NodeSample): boolean =>
      disk.slowFactor * syncsMs[syncsMs.length >> 1] <= syncMs;
    return syncMs < disk.hungSyncMs
      ? symptom('disk-slow', `its disk takes ${syncMs} ms for a sync`, isFaster)
      : symptom('disk-failed', 'its disk does not answer', isFaster);
  }
  const others = samples.filter(one => one !== own);
  const unsteady = unsteadiness(node, others);
  if (unsteady !== null || !arePunctual(others)) return unsteady;
  if (hungThread !== undefined)
    return symptom('starved', `its thread ${hungThread} does not answer`);
  // The busiest node is late because of its load, which would only move on with its homes.
  const isStarved = pace.isLate && pace.cpuMs <= Math.max(cpu.idleMs, ...others.map(cpuOf));
  return isStarved ? symptom('starved', 'it gets too little CPU time') : null;
}

function unsteadiness(node: string, others: readonly NodeSample[]): Symptom | null {
  const isAgreed = others.length > 1 && others.every(({ unsteady }) => unsteady.includes(node));
  if (!isAgreed || !arePunctual(others)) return null;
  return {
    node,
    cause: 'unsteady',
    description: 'it keeps coming and going',
    isBetter: () => true,
  };
}

/** Under a load that delays the other machines too, the lateness or silence of one says nothing. */
function arePunctual(others: readonly NodeSample[]): boolean {
  return others.every(({ pace }) => pace.isPunctual);
}

function cpuOf({ pace }: NodeSample): number {
  return pace.cpuMs;
}

function roomOf({ roomBytes }: NodeSample): number {
  return roomBytes ?? Number.POSITIVE_INFINITY;
}

/** Each pair has the node that complains, and then the node that it complains of. */
function badLinks(samples: readonly NodeSample[]): [string, string][] {
  const named = (name: string): NodeSample | undefined => samples.find(({ node }) => node === name);
  return samples.flatMap(({ node, unlinked, lagging, pace }) => {
    // A bad network delays both sides. If only one side lags, its peer's log server is slow.
    const mutual = lagging.filter(peer => named(peer)?.lagging.includes(node));
    // An overloaded node may be too slow to open a link in time.
    const unreached = unlinked.filter(peer => !pace.isLate && named(peer)?.pace.isLate === false);
    return [...unreached, ...mutual].map((peer): [string, string] => [node, peer]);
  });
}

/** Finds a node that answers late although it carries much traffic. A faulty network carries little. */
function saturatedNode(samples: readonly NodeSample[]): string | undefined {
  const mostBytes = Math.max(...samples.map(({ trafficBytes = 0 }) => trafficBytes));
  return samples.find(
    ({ lagging, trafficBytes = 0 }) =>
      lagging.length > samples.length / 2 &&
      trafficBytes >= Math.max(link.saturatedBytesMin, mostBytes / 2),
  )?.node;
}

function linkSickness(
  links: readonly [string, string][],
  { samples, aside, first }: DiagnosisFacts,
): Sickness | null {
  const ends = links[0]?.filter(end => links.every(pair => pair.includes(end))) ?? [];
  if (ends.length === 0) return null;
  if (ends.length === 1)
    return { node: ends[0], cause: 'link', description: 'its links to other nodes fail' };
  // Either end of a single link would do. The first home stays, unless no other node reaches it.
  const fallback = samples.length === 2 ? ends[1] : ends.toSorted().findLast(end => end !== first);
  const node = ends.find(end => end === aside) ?? fallback!;
  const peer = ends.find(end => end !== node);
  return { node, peer, cause: 'link', description: `its link to node ${peer} fails` };
}
