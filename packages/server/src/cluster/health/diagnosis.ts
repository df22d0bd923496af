/** Finds in the nodes' reports the one machine that is sick while all others are well. */
import type { NodeSample } from '../membership/node-health.ts';
import {
  type BadLink,
  badLinks,
  isBreaking,
  saturatedNode,
  worseEnd,
} from './network-diagnosis.ts';
import { cpu, disk, room } from './thresholds.ts';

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
  // The traffic that fills a line would only follow the homes to another machine.
  if (symptoms.length === 0)
    return { ...found, sickness: found.saturatedNode ? null : linkSickness(links, facts) };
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
  // The cause `unsteady` stops the machine's log server, which must not interrupt a handover.
  if (node === aside && !own.runsHomes && isBreaking(own, others))
    return symptom('unsteady', 'its links to other nodes keep breaking');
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

function linkSickness(
  links: readonly BadLink[],
  { samples, aside, first }: DiagnosisFacts,
): Sickness | null {
  const ends = links[0]?.filter(end => links.every(pair => pair.includes(end))) ?? [];
  if (ends.length === 0) return null;
  if (ends.length === 1)
    return { node: ends[0], cause: 'link', description: 'its links to other nodes fail' };
  // If both ends of a single link look alike, the first home stays, unless no other node reaches it.
  const fallback = samples.length === 2 ? ends[1] : ends.toSorted().findLast(end => end !== first);
  const node = ends.find(end => end === aside) ?? worseEnd(ends, samples) ?? fallback!;
  const peer = ends.find(end => end !== node);
  return { node, peer, cause: 'link', description: `its link to node ${peer} fails` };
}
