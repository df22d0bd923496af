/** The section of the manual that explains each alarm and each cause of a refusal. */
import type { Alarm, AlarmCode, AlarmName } from '@godwit/admin';
import type { RefusalCause } from '@godwit/broker';

const limitsSection = 'operate/limits.md#what-a-client-notices';
const connecting = 'operate/troubleshooting.md#a-client-cannot-stay-connected';
const overload = 'operate/limits.md#overload';
const fullDisk = 'concepts/durability.md#a-full-or-failing-disk';
const notArrived = 'concepts/delivery.md#when-a-message-does-not-arrive';
const allLimits = 'reference/configuration.md#limits';
const loginService = 'operate/troubleshooting.md#logins-cannot-be-checked';

/** Any other alarm is named after the counter of a limit. */
export const alarmSections: Readonly<Record<AlarmName | 'access' | (string & {}), string>> = {
  access: 'guides/authorization.md',
  authenticator: loginService,
  backup: 'operate/storage.md#back-up',
  certificate: 'operate/tls.md#renewal',
  cluster: 'reference/codes.md#cluster-problems',
  damage: 'operate/repair.md#damage',
  database: 'reference/sql-logins.md#refusals-and-failures',
  disk: fullDisk,
  drain: 'operate/cluster-operation.md#drain',
  file: 'operate/troubleshooting.md#a-changed-file-is-not-used',
  flow: 'guides/running-flows.md#watch-and-steer',
  home: 'reference/cluster.md#when-something-fails',
  limit: 'operate/limits.md#see-and-change-limits-at-run-time',
  load: overload,
  login: 'guides/fleet.md#learn-what-expires',
  memory: 'operate/limits.md#memory',
  queue: 'guides/work-queues.md#when-a-job-fails',
  session: 'reference/durability.md#a-queue-keeps-growing',
  stream: 'guides/tenants.md#one-tenant-floods',
  site: 'guides/connect-a-site.md#when-the-line-is-down',
  storage: fullDisk,
  tenant: 'guides/tenants.md#see-which-tenant-has-a-problem',
};

/** The alarms that another section explains better than the one for their name. */
export const codeSections: Readonly<Partial<Record<AlarmCode, string>>> = {
  'flow-all-paused': 'guides/running-flows.md#copies-of-the-data',
  'flow-almost-full': 'reference/flows.md#disk-space',
  'flow-dead-letters': 'guides/running-flows.md#dead-letters',
  'flow-dead-letters-lost': 'reference/flows.md#disk-space',
  'flow-dropping': 'reference/flows.md#disk-space',
  'flow-gone': 'guides/running-flows.md#change-or-remove-a-flow',
  'flow-holds-home': 'guides/running-flows.md#run-a-flow-on-every-home',
  'flow-target-lost': 'reference/remotes.md#all-remotes',
  'memory-heap-small': 'operate/capacity.md#nodes-heap',
  'queue-almost-full': 'reference/streams.md#bounds',
  'queue-blocked': 'reference/streams.md#bounds',
  'queue-dead-letters': 'guides/work-queues.md#look-after-single-jobs',
  'queue-dead-letters-lost': 'reference/streams.md#bounds',
  'queue-failing': 'guides/work-queues.md#when-most-jobs-fail',
  'queue-group-hoarded': 'concepts/shared-subscriptions.md#watch-a-backlog',
  'queue-group-right-missing': 'reference/access.md#waiting-for-a-right',
  'session-right-missing': 'reference/access.md#waiting-for-a-right',
  'queue-group-stalled': 'concepts/shared-subscriptions.md#watch-a-backlog',
  'queue-no-worker': 'guides/work-queues.md#work-a-queue',
  'queue-qos0-worker': 'guides/work-queues.md#create-a-queue',
};

export const refusalSections: Readonly<Record<RefusalCause, string>> = {
  bad_credentials: connecting,
  not_authorized: 'guides/authorization.md',
  auth_method: 'reference/access.md#authenticators',
  credentials_expired: 'guides/authentication.md#jwt',
  banned: 'operate/limits.md#disconnect-or-ban-a-client',
  client_id: 'guides/authentication.md#session-ownership',
  taken_over: 'concepts/sessions.md#two-clients-with-one-identifier',
  keep_alive: 'operate/running.md#keep-alive',
  connect_timeout: connecting,
  handshake: 'operate/tls.md',
  protocol: connecting,
  unsupported: 'concepts/delivery.md#optional-features',
  topic: 'guides/topic-rules.md',
  stream: 'reference/streams.md#reading-a-stream',
  packet_size: limitsSection,
  payload_size: limitsSection,
  schema: 'guides/schemas.md#what-happens-to-a-message-that-does-not-match',
  connections: limitsSection,
  connect_rate: limitsSection,
  publish_rate: limitsSection,
  quota: allLimits,
  slow_client: notArrived,
  unanswered_jobs: 'reference/streams.md#working-a-queue',
  queue_full: 'concepts/durability.md#how-long-a-queue-may-grow',
  no_member: 'concepts/shared-subscriptions.md#strategies',
  storage_full: fullDisk,
  expired: notArrived,
  busy: overload,
  unavailable: loginService,
  administrator: 'reference/access.md#audit-log',
  other: connecting,
};

export function alarmSection({
  name,
  code,
  facts,
}: Pick<Alarm, 'name' | 'code' | 'facts'>): string {
  if (code === 'backup-failed' && ['missing', 'foreign'].includes(String(facts?.state)))
    return 'reference/backups.md#when-a-disk-is-missing';
  return (code && codeSections[code]) ?? alarmSections[name] ?? allLimits;
}

/** *Not authorized* usually means a missing login for a connection, and a missing rule otherwise. */
export function refusalSection(kind: string, cause: RefusalCause, mistake?: string): string {
  if (mistake !== undefined) return 'reference/codes.md#mistakes';
  return kind === 'connect' && cause === 'not_authorized' ? connecting : refusalSections[cause];
}
