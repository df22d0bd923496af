/** The section of the manual that explains each alarm and each cause of a refusal. */
import type { Alarm, AlarmName } from '@godwit/admin';
import type { RefusalCause } from '@godwit/broker';

const limitsSection = 'operate/limits.md#what-a-client-notices';
const connecting = 'operate/troubleshooting.md#a-client-cannot-stay-connected';
const overload = 'operate/limits.md#overload';
const fullDisk = 'concepts/durability.md#a-full-or-failing-disk';
const notArrived = 'concepts/delivery.md#when-a-message-does-not-arrive';
const loginService = 'operate/limits.md#clients-that-do-not-come-back';

/** Any other alarm is named after the counter of a limit. */
export const alarmSections: Readonly<Record<AlarmName | 'access' | (string & {}), string>> = {
  access: 'guides/authorization.md',
  authenticator: loginService,
  backup: 'operate/storage.md#back-up',
  certificate: 'operate/tls.md#renewal',
  cluster: 'reference/codes.md#cluster-problems',
  damage: 'operate/storage.md#damage',
  database: 'reference/sql-logins.md#refusals-and-failures',
  disk: fullDisk,
  drain: 'operate/cluster-operation.md#drain',
  file: 'operate/running.md#reload',
  flow: 'guides/running-flows.md#watch-and-steer',
  home: 'reference/cluster.md#when-something-fails',
  limit: 'operate/limits.md#see-and-change-limits-at-run-time',
  load: overload,
  login: 'guides/fleet.md#learn-what-expires',
  memory: 'operate/limits.md#memory',
  queue: 'guides/work-queues.md#when-a-job-fails',
  site: 'guides/connect-a-site.md#when-the-line-is-down',
  storage: fullDisk,
};

export const refusalSections: Readonly<Record<RefusalCause, string>> = {
  bad_credentials: 'guides/authentication.md#users-with-passwords',
  not_authorized: 'guides/authorization.md',
  auth_method: 'reference/access.md#authenticators',
  credentials_expired: 'guides/authentication.md#jwt',
  banned: limitsSection,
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
  quota: limitsSection,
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
  if (code === 'flow-all-paused') return 'guides/running-flows.md#copies-of-the-data';
  if (code === 'backup-failed' && ['missing', 'foreign'].includes(String(facts?.state)))
    return 'operate/storage.md#when-a-disk-is-missing';
  return alarmSections[name] ?? limitsSection;
}

/** *Not authorized* usually means a missing login for a connection, and a missing rule otherwise. */
export function refusalSection(kind: string, cause: RefusalCause): string {
  return kind === 'connect' && cause === 'not_authorized' ? connecting : refusalSections[cause];
}
