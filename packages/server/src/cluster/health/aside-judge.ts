/**
 * Decides when a machine is set aside, and when it returns. Every node follows the reports, so that
 * a takeover loses no time. Only a decision that the first home has put into its record counts.
 */
import type { HomeRecord, NodeAside } from '@godwit/storage-local/replicated';
import type { NodeReport } from '../membership/peers.ts';
import { asideObstacle, type ClusterFacts } from './aside-obstacle.ts';
import { type Diagnosis, diagnose, type Sickness } from './diagnosis.ts';
import { stopsLogServer } from './log-server-pause.ts';
import { judging, link } from './thresholds.ts';

/** The fields of the first home's record that say who is set aside, and who was. */
export type AsideFields = Pick<HomeRecord, 'aside' | 'returns'>;

export interface JudgeFacts extends ClusterFacts {
  /** The first home's record. */
  readonly record: AsideFields & Pick<HomeRecord, 'node' | 'nodes'>;
  /** The room that the homes need on a machine. */
  readonly neededBytes: number;
  readonly wallMs: number;
}

export class AsideJudge {
  /** Says why a sick machine is not set aside, or how far a probation is; null if neither applies. */
  note: string | null = null;
  /** The node that was found sick in each of the last seconds. */
  #found: readonly (string | undefined)[] = [];
  /** For how long the node that is set aside has been well, and has been needed. */
  #seconds = { node: '', well: 0, needed: 0 };
  /** For how long there have been symptoms for which no single machine is to blame. */
  #sharedSeconds = 0;
  /** The node whose line was full last, and for how long bad links still do not count. */
  #fullLine = { node: '', secondsLeft: 0 };
  /** The last report of each node of the cluster, also of one that is silent now. */
  #lastReports: ReadonlyMap<string, NodeReport> = new Map();

  /** Call it once a second. @returns the changes that the record needs, or null */
  judge(facts: JudgeFacts): AsideFields | null {
    const { record, wallMs } = facts;
    const { aside, returns = [] } = record;
    const diagnosis = this.#diagnose(facts);
    const isExcused = this.#wasLineFull(diagnosis) && diagnosis.sickness?.cause === 'link';
    const sickness = this.#lasting(isExcused ? null : diagnosis.sickness);
    if (this.#seconds.node !== aside?.node)
      this.#seconds = { node: aside?.node ?? '', well: 0, needed: 0 };
    this.note = this.#noteOnSharedFault(diagnosis, aside);
    if (this.#fullLine.secondsLeft > 0)
      this.note ??= `the network of node ${this.#fullLine.node} seems too slow for its traffic`;
    // A cause that stops the machine's log server replaces a milder one that was found earlier.
    if (
      aside &&
      sickness?.node === aside.node &&
      stopsLogServer(sickness) &&
      !stopsLogServer(aside)
    )
      return { aside: { ...aside, ...sickness, peerServer: undefined } };
    if (sickness !== null && sickness.node !== aside?.node) {
      const next = asideFor(sickness, this.#lastReports, facts);
      const obstacle = obstacleTo(next, diagnosis, facts);
      if (obstacle === null) return { ...withReturn(record, wallMs), aside: next };
      this.note = `node ${next.node} stays in service although ${next.description}, because ${obstacle}`;
    }
    if (aside !== undefined)
      return this.#isOver(aside, diagnosis, facts) ? withReturn(record, wallMs) : null;
    return returns.some(one => one.untilMs <= wallMs) ? withReturn(record, wallMs) : null;
  }

  #diagnose({ record, reports, neededBytes }: JudgeFacts): Diagnosis {
    const silent = [...this.#lastReports.values()].filter(
      ({ node }) => record.nodes.includes(node) && reports.every(one => one.node !== node),
    );
    this.#lastReports = new Map([...silent, ...reports].map(one => [one.node, one]));
    const samples = reports.flatMap(({ node, role, health }) =>
      health === undefined || role === 'starting' ? [] : { ...health, node },
    );
    const absent = silent.map(({ node }) => node);
    return diagnose({
      samples,
      absent,
      neededBytes,
      aside: record.aside?.node,
      first: record.node,
    });
  }

  #noteOnSharedFault(
    { sickness, symptoms }: Diagnosis,
    aside: NodeAside | undefined,
  ): string | null {
    const inService = sickness === null ? symptoms.filter(({ node }) => node !== aside?.node) : [];
    this.#sharedSeconds = inService.length > 0 ? this.#sharedSeconds + 1 : 0;
    if (this.#sharedSeconds < judging.lastingSeconds) return null;
    const list = inService.map(({ node, description }) => `${node} (${description})`).sort();
    return `these nodes stay in service because other machines are not clearly better: ${list.join(', ')}`;
  }

  #wasLineFull({ saturatedNode: node }: Diagnosis): boolean {
    if (node === undefined) this.#fullLine.secondsLeft -= 1;
    else this.#fullLine = { node, secondsLeft: link.saturatedSeconds };
    return this.#fullLine.secondsLeft > 0;
  }

  #lasting(sickness: Sickness | null): Sickness | null {
    this.#found = [...this.#found, sickness?.node].slice(-judging.windowSeconds);
    if (sickness === null) return null;
    const seconds = this.#found.filter(node => node === sickness.node).length;
    return seconds >= (judging.soonerSeconds[sickness.cause] ?? judging.lastingSeconds)
      ? sickness
      : null;
  }

  #isOver(aside: NodeAside, diagnosis: Diagnosis, facts: JudgeFacts): boolean {
    const { node, instance, server } = aside;
    const report = facts.reports.find(one => one.node === node);
    const hasRestarted = report !== undefined && report.instance !== instance;
    if (hasRestarted || !facts.record.nodes.includes(node)) return true;
    const health = report?.health;
    const isRunning = health !== undefined && (!health.isServerDown || stopsLogServer(aside));
    const isWell = isRunning && !hasSymptom(node, diagnosis);
    const isNeeded =
      asideObstacle(node, server, facts) !== null ||
      facts.reports.every(one => one.node === node || isUnwell(one.node, diagnosis));
    const seconds = this.#seconds;
    seconds.well = isWell ? seconds.well + 1 : 0;
    seconds.needed = isNeeded ? seconds.needed + 1 : 0;
    if (isWell)
      this.note ??= `node ${node} has been well for ${seconds.well} of ${aside.probationSeconds} s`;
    return seconds.well >= aside.probationSeconds || seconds.needed >= judging.neededSeconds;
  }
}

/** Returns the fields after the return of the node that is set aside, if one is. */
export function withReturn(
  { aside, returns = [] }: AsideFields,
  wallMs: number,
  isOverruled = false,
): AsideFields {
  const kept = returns.filter(one => one.untilMs > wallMs && one.node !== aside?.node);
  if (aside !== undefined) {
    const { node, probationSeconds: seconds } = aside;
    kept.push({ node, probationSeconds: seconds, isOverruled, untilMs: wallMs + judging.memoryMs });
  }
  return { aside: undefined, returns: kept.length > 0 ? kept : undefined };
}

function asideFor(
  { node, peer = '', cause, description }: Sickness,
  reports: ReadonlyMap<string, NodeReport>,
  facts: JudgeFacts,
): NodeAside {
  const [own, other] = [reports.get(node), reports.get(peer)];
  const before = lastReturn(node, facts)?.probationSeconds;
  const { probationSeconds: first, probationSecondsMax: max } = judging;
  return {
    node,
    instance: own!.instance,
    cause,
    description,
    server: own!.health?.server,
    peerServer: other?.health?.server,
    probationSeconds: before === undefined ? first : Math.min(2 * before, max),
  };
}

function obstacleTo(next: NodeAside, diagnosis: Diagnosis, facts: JudgeFacts): string | null {
  const { aside } = facts.record;
  const before = lastReturn(next.node, facts);
  if (before?.isOverruled) return 'an operator has put it back';
  // Where no node can link to any other, the blame would follow the homes for ever.
  if (aside !== undefined && before !== undefined && hasSymptom(aside.node, diagnosis))
    return `node ${aside.node} is set aside`;
  return asideObstacle(next.node, next.server, facts);
}

function lastReturn(
  node: string,
  { record, wallMs }: JudgeFacts,
): NonNullable<HomeRecord['returns']>[number] | undefined {
  return record.returns?.find(one => one.node === node && one.untilMs > wallMs);
}

function isUnwell(node: string, { symptoms }: Diagnosis): boolean {
  return symptoms.some(one => one.node === node);
}

function hasSymptom(node: string, diagnosis: Diagnosis): boolean {
  return isUnwell(node, diagnosis) || diagnosis.badlyLinked.includes(node);
}
