/** Tells when the next machine of a rolling restart may stop. */
import type { Alarm, ClusterStatus } from '@godwit/admin';
import { sleep } from '@godwit/runtime';
import type { NodeContext } from '../membership/node-context.ts';
import { silentMs } from '../membership/peers.ts';

/** A status counts once it has held for this long, because the reports in it may be out of date. */
export const steadyMs: number = silentMs + 1_000;
/** A lasting problem must not keep all pods from becoming ready. */
const catchUpMsMax = 300_000;
const stepMs = 500;

/** The problems that a stop does not make worse. A restart is the cure for most of them. */
const harmless: readonly Alarm['code'][] = [
  'authority-expiring',
  'homes-setting-blocked',
  'node-certificate-expiring',
  'node-disk-almost-full',
  'resize-blocked',
  'routing-unfit',
  'setting-differs',
  'version-differs',
];

/** The reasons why no machine should stop now; empty if any one may. */
export function stopObstacles({
  problems,
  alarms = [],
  nodes,
  sharesToMove,
}: ClusterStatus): string[] {
  const ignored = alarms.filter(({ code }) => harmless.includes(code)).map(one => one.message);
  return [
    ...nodes
      .filter(({ role }) => role === 'starting')
      .map(({ name }) => `node ${name} is starting`),
    ...problems.filter(problem => !ignored.includes(problem)),
    ...(sharesToMove ? [`shares to move: ${sharesToMove}`] : []),
  ];
}

/**
 * Resolves when the next machine may stop. It also resolves if this node serves while another is
 * down or set aside, because clients then need this node.
 */
export async function untilCaughtUp(
  status: () => ClusterStatus,
  { clock, stopping }: Pick<NodeContext, 'clock' | 'stopping'>,
): Promise<void> {
  const lastMs = clock.monotonicMs() + catchUpMsMax;
  let dueMs = clock.monotonicMs() + steadyMs;
  while (clock.monotonicMs() < Math.min(dueMs, lastMs) && !stopping.aborted) {
    const now = status();
    const lacksNode =
      now.nodes.some(({ role }) => role === 'down') ||
      now.alarms?.some(({ code }) => code === 'node-set-aside');
    const isNeeded =
      lacksNode && now.nodes.some(({ name, isServing }) => name === now.node && isServing);
    if (!isNeeded && stopObstacles(now).length > 0) dueMs = clock.monotonicMs() + steadyMs;
    await sleep(clock, stepMs, stopping);
  }
}
