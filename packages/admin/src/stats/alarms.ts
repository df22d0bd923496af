/** The one list of problems: limits that were hit, a full disk, a paused flow, a node that is down. */

import type { QueueInfo } from '@godwit/broker';
import type { AdminSystem } from '../admin-system.ts';
import type { Alarm } from '../alarm.ts';
import { certificateAlarms } from '../certificates.ts';
import type { ClusterStatus } from '../cluster-view.ts';
import { brokerMetrics } from '../metrics/broker-metrics.ts';
import type { Stats } from './stats.ts';

/** How many one-second samples an alarm lasts after a limit was hit. */
const recentSamples = 60;

/** The next step by an alarm's name. */
const nextSteps: Readonly<Record<string, string>> = {
  certificate:
    'replace the file, which is then reloaded; "godwit ctl certificates" has the details',
  cluster: 'run "godwit cluster status"',
  drain: 'run "godwit ctl undrain" when the maintenance is over',
  file: 'correct the cause, and run "godwit ctl reload"',
  flow: 'do what the message says, or look at the flow with "godwit ctl flows"',
  home: 'read the log of that home; in a cluster, run "godwit cluster status"',
  load: 'find the busiest clients with "godwit ctl traffic", and limit them or add capacity',
  storage: 'check the disk and its free space, and read the log',
};
const stepAtLimit =
  'see who is affected with "godwit ctl refused", and compare "godwit ctl limits"';

export function withNextStep(alarm: Alarm): Alarm {
  return { ...alarm, nextStep: alarm.nextStep ?? nextSteps[alarm.name] ?? stepAtLimit };
}

export function alarmsOf(system: AdminSystem, stats: Stats): readonly Alarm[] {
  const { inspector, load } = system.broker;
  const { storage = 'ready' } = inspector;
  const alarms: Alarm[] = system
    .faults()
    .map(message => ({ name: 'file', severity: 'warning', message }));
  alarms.push(...certificateAlarms(system.certificates?.() ?? [], system.clock.wallMs()));
  const cluster = system.cluster?.status();
  if (cluster !== undefined) alarms.push(...clusterAlarms(cluster));
  if (system.broker.drains.refusal() !== undefined) {
    const message = 'a drain keeps new clients out; "godwit ctl undrain" ends it';
    alarms.push({ name: 'drain', severity: 'warning', message });
  }
  if (storage !== 'ready') {
    alarms.push({ name: 'storage', severity: 'critical', message: `the storage is ${storage}` });
  }
  if (load.state !== 'normal') {
    const message = `the broker is ${load.state}: ${load.reasons.join(', ')}`;
    alarms.push({ name: 'load', severity: 'critical', message });
  }
  for (const alarm of system.flows?.()?.alarms() ?? []) alarms.push({ name: 'flow', ...alarm });
  alarms.push(...system.broker.queues.list().flatMap(queueAlarms));
  for (const [name, count] of hits(stats)) {
    const { help, labels } = brokerMetrics[name as keyof typeof brokerMetrics];
    const what = labels === undefined ? help : `${help.slice(0, -1)}: ${labels.reason}.`;
    alarms.push({ name, severity: 'warning', message: `${what} ${count} in the last minute.` });
  }
  return alarms.map(withNextStep);
}

/** The cluster's own problems. Its status also repeats the other alarms. */
function clusterAlarms({ alarms, problems, hasQuorum }: ClusterStatus): Alarm[] {
  const severity = hasQuorum ? 'warning' : 'critical';
  return (
    alarms?.filter(({ name }) => name === 'cluster') ??
    problems.map(message => ({ name: 'cluster', severity, message }))
  );
}

function queueAlarms(queue: QueueInfo): Alarm[] {
  const { name, bytes, bytesMax, deadLetters, counts } = queue;
  const alarms: Alarm[] = [];
  const raise = (message: string, nextStep: string): void => {
    alarms.push({ name: 'queue', severity: 'warning', message, nextStep });
  };
  if (queue.isBlocked) {
    raise(
      `the queue ${name} stands still until its oldest job is finished`,
      `check that a worker may receive that job, or delete it; see "godwit ctl jobs ${name}"`,
    );
  }
  if (queue.isFailing) {
    raise(
      `most recent jobs of the queue ${name} have failed`,
      `remove the cause that "godwit ctl jobs ${name}" shows; the jobs then go on by themselves`,
    );
  }
  if (queue.lacksWorkers) {
    raise(
      `the queue ${name} has waiting jobs and no worker`,
      `start a worker, or see with "godwit ctl refused" why the workers are turned away`,
    );
  }
  if (queue.hasQos0Worker) {
    raise(
      `a worker takes jobs of the queue ${name} with QoS 0, which deletes them unconfirmed`,
      'let the worker use QoS 1, and set qos0Workers = "refuse"',
    );
  }
  if (bytesMax !== null && bytes >= 0.8 * bytesMax) {
    raise(
      `the queue ${name} is ${Math.floor((100 * bytes) / bytesMax)}% full`,
      'start more workers, or raise its bytesMax',
    );
  }
  if (deadLetters > 0) {
    const count = `${deadLetters} dead ${deadLetters === 1 ? 'letter' : 'letters'}`;
    raise(
      counts.deadDropped > 0
        ? `the queue ${name} has deleted its oldest ${counts.deadDropped} dead letters to make room`
        : `the queue ${name} has ${count}`,
      `remove the cause that "godwit ctl dead --queue ${name}" shows, and run "godwit ctl retry --queue ${name}"`,
    );
  }
  return alarms;
}

function hits({ samples }: Stats): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const { bounds } of samples.slice(-recentSamples)) {
    for (const [name, count] of Object.entries(bounds)) {
      counts.set(name, (counts.get(name) ?? 0) + count);
    }
  }
  return counts;
}
