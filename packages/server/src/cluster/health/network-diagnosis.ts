/**
 * Finds bad links and full lines in the nodes' reports. A link joins two machines. A line is one
 * machine's connection to the network, and so carries all its links. See docs/adr/0063-bad-cables.md.
 */
import type { LatePings, NodeSample } from '../membership/node-health.ts';
import { line } from './thresholds.ts';

/** The node that complains, and then the node that it complains of. */
export type BadLink = readonly [string, string];

export function badLinks(samples: readonly NodeSample[]): BadLink[] {
  const named = (name: string): NodeSample | undefined => samples.find(({ node }) => node === name);
  return samples.flatMap(own => {
    const { node, unlinked, lagging, pace } = own;
    // A bad network delays both sides. If only one side lags, its peer's log server is slow.
    const mutual = lagging.filter(peer => named(peer)?.lagging.includes(node));
    // An overloaded node may be too slow to open a link in time.
    const unreached = unlinked.filter(peer => !pace.isLate && named(peer)?.pace.isLate === false);
    const others = samples.filter(one => one !== own);
    const lossy = isLossy(own, others) ? others.map(one => one.node) : [];
    return [...unreached, ...mutual, ...lossy].map((peer): BadLink => [node, peer]);
  });
}

/** Finds a node whose links are late because its traffic fills its line. */
export function saturatedNode(samples: readonly NodeSample[]): string | undefined {
  const isFull = ({ traffic = [] }: NodeSample): boolean =>
    traffic.some(({ whileLate, burst, peak }, direction) => {
      const busiest = Math.max(...samples.map(one => one.traffic?.[direction]?.usual ?? 0));
      const isAtCeiling = whileLate >= line.ceilingPart * Math.max(peak, busiest);
      const isBurst = burst >= line.burstFactor * busiest;
      return burst >= line.bytesPerSecondMin && (isAtCeiling || isBurst);
    });
  return samples.find(own => {
    const others = samples.filter(one => one !== own);
    return areMostLinksLate(own, others, 'count') && isFull(own);
  })?.node;
}

/** Returns the end of a bad link whose other links stall clearly more often; undefined if neither's do. */
export function worseEnd(
  ends: readonly string[],
  samples: readonly NodeSample[],
): string | undefined {
  const others = samples.filter(({ node }) => !ends.includes(node));
  const [first, second] = ends.map(end => {
    const own = samples.filter(({ node }) => node === end);
    return stalls(own, others) + stalls(others, own);
  });
  if (Math.abs(first - second) < line.leadStalls) return undefined;
  return first > second ? ends[0] : ends[1];
}

/** Whether a machine loses so many packets that its log server is cut off again and again. */
export function isBreaking(own: NodeSample, others: readonly NodeSample[]): boolean {
  // While its log server is off, only the machine's own pings show that its cable is still bad.
  if (own.isServerDown) return own.lagging.length > 1;
  const count = others.reduce((sum, peer) => sum + bothWays(own, peer, 'count'), 0);
  return count >= line.breakingPingsMin * others.length && isLossy(own, others);
}

/** Whether a machine's links keep stalling in both directions, while those between the others do not. */
function isLossy(own: NodeSample, others: readonly NodeSample[]): boolean {
  if (!areMostLinksLate(own, others, 'stalls')) return false;
  const [outward, inward] = [stalls([own], others), stalls(others, [own])];
  const perLink = (outward + inward) / others.length;
  const perOtherLink = stalls(others, others) / ((others.length * (others.length - 1)) / 2);
  const isMutual = line.lossyFactor * Math.min(outward, inward) >= outward + inward;
  return isMutual && perLink >= Math.max(line.stallsMin, line.lossyFactor * perOtherLink);
}

/** Whether most of a machine's links are late. It takes two, because one says nothing of a line. */
function areMostLinksLate(
  own: NodeSample,
  others: readonly NodeSample[],
  kind: keyof LatePings,
): boolean {
  const late = others.filter(peer => bothWays(own, peer, kind) >= line.latePingsMin);
  return late.length > Math.max(1, others.length / 2);
}

/** How often the pings of `senders` to the log servers of `targets` have stalled. */
function stalls(senders: readonly NodeSample[], targets: readonly NodeSample[]): number {
  return senders
    .flatMap(sender => targets.map(target => latePings(sender, target, 'stalls')))
    .reduce((sum, count) => sum + count, 0);
}

function bothWays(one: NodeSample, other: NodeSample, kind: keyof LatePings): number {
  return latePings(one, other, kind) + latePings(other, one, kind);
}

function latePings(sender: NodeSample, target: NodeSample, kind: keyof LatePings): number {
  return sender.latePings?.[target.node]?.[kind] ?? 0;
}
