/** Titles and groups the alarms, and finds the page on which each is fixed. */
import type { Alarm, AlarmCode, AlarmName, ClusterProblemCode } from '@godwit/admin';
import { limitHitText } from '@godwit/admin/internal';
import type { Query } from './query.ts';

/** A link to the page on which a problem is fixed. */
export interface Fix {
  readonly label: string;
  readonly path: string;
  readonly query?: Query;
  /** Only those who may change users get the link. */
  readonly addsUser?: boolean;
}

const cluster = { label: 'Open the cluster', path: '/cluster' };
const limits = { label: 'Open the limits', path: '/limits' };
const slow = { label: 'Find the slow clients', path: '/slow' };
const busy = { label: 'Find the busiest clients', path: '/traffic' };
const configuration = { label: 'Check and reload', path: '/configuration' };

const byName: Readonly<Record<AlarmName | (string & {}), readonly Fix[]>> = {
  // The alarm has a button that ends the drain.
  drain: [],
  access: [{ label: 'Try the permissions', path: '/explain' }],
  backup: [],
  damage: [],
  database: [],
  disk: [{ label: 'Open the streams', path: '/streams' }, slow],
  certificate: [configuration],
  file: [configuration],
  cluster: [cluster],
  home: [cluster],
  authenticator: [],
  limit: [limits],
  load: [busy],
  login: [{ label: 'Open these users', path: '/users', query: { expiring: true } }],
  memory: [slow, limits],
  session: [],
  site: [],
  tenant: [{ label: 'Open the tenants', path: '/tenants' }],
  stream: [{ label: 'Open the streams', path: '/streams' }],
  storage: [slow, limits],
  flow: [{ label: 'Open the flows', path: '/flows' }],
  queue: [{ label: 'Open the queues', path: '/queues' }],
  clientsFlapping: [{ label: 'Open the bans', path: '/bans' }],
  publishersPaused: [busy, limits],
  messagesDroppedQueueFull: [slow, limits],
  messagesDroppedSlowClient: [slow, limits],
};

/** The link to one key of `[limits]`. */
export function limitFix(key: string): Fix {
  return { ...limits, query: { search: key.replace('limits.', '') } };
}

const clients = { label: 'Open the clients', path: '/clients' };
const byHolder: Readonly<Record<string, Fix>> = {
  retained: { label: 'Open the topics', path: '/topics' },
  sessions: clients,
  subscriptions: clients,
  incoming: busy,
};

/** Whether the alarm's link or button does what its next step sends to the terminal for. */
const replacesStep: Readonly<Record<Exclude<AlarmCode, ClusterProblemCode>, boolean>> = {
  'authenticator-failed': false,
  'certificate-expiring': false,
  'certificate-expired': false,
  'certificate-not-yet-valid': false,
  'backup-failed': false,
  'backup-overdue': false,
  'certificate-list-expiring': false,
  'certificate-list-expired': false,
  'certificate-list-not-yet-valid': false,
  'damage-set-aside': false,
  'database-failed': false,
  'disk-almost-full': false,
  'drain-active': true,
  'file-unusable': true,
  'home-silent': false,
  'home-out-of-date': false,
  'limit-almost-reached': false,
  'limit-almost-reached-users': false,
  'limit-hit': true,
  'load-high': true,
  'login-certificate-expiring': false,
  'login-certificate-expired': false,
  'login-client-certificate-expiring': false,
  'login-old-password-expiring': false,
  'login-old-password-in-use': false,
  'memory-full': false,
  'memory-heap-small': false,
  'queue-blocked': true,
  'queue-failing': true,
  'queue-group-stalled': false,
  'queue-group-hoarded': false,
  'queue-group-right-missing': false,
  'queue-no-worker': true,
  'queue-stalled': true,
  'queue-qos0-worker': false,
  'queue-almost-full': false,
  'queue-dead-letters': true,
  'queue-dead-letters-lost': true,
  'session-abandoned': false,
  'session-right-missing': false,
  'site-away': false,
  'storage-database-failed': false,
  'storage-database-lost-data': false,
  'storage-standby-gone': false,
  'storage-not-ready': false,
  'stream-deletes-early': false,
  'tenant-offline': false,
  'tenant-over-rate': true,
  'flow-all-paused': true,
  'flow-gone': true,
  'flow-error': true,
  'flow-paused': true,
  'flow-dropping': true,
  'flow-almost-full': true,
  'flow-dead-letters': true,
  'flow-dead-letters-lost': true,
  'flow-target-lost': false,
  'flow-holds-home': false,
};

/** Problems of a cluster, and alarms without a known code, always show their next step. */
export function showsNextStep({ code }: Pick<Alarm, 'code'>): boolean {
  return !replacesStep[code as keyof typeof replacesStep];
}

export function alarmFixes({ name, facts }: Pick<Alarm, 'name' | 'facts'>): readonly Fix[] {
  const subject =
    name === 'flow' || name === 'queue' || name === 'stream' ? facts?.[name] : undefined;
  if (subject !== undefined) {
    return [{ label: `Open the ${name}`, path: `/${name}`, query: { name: subject } }];
  }
  const tenant = facts?.mountPoint ?? facts?.tenant;
  if (name === 'tenant' && tenant !== undefined) {
    const list =
      facts?.count === undefined
        ? { ...busy, query: { tenant } }
        : {
            label: 'See the offline clients',
            path: '/clients',
            query: { tenant, connected: 'false' },
          };
    return [{ label: 'Open the tenant', path: '/tenant', query: { name: tenant } }, list];
  }
  if (name === 'limit' && facts?.key !== undefined) return [limitFix(facts.key)];
  if (facts?.group !== undefined)
    return [{ label: 'Open the group', path: '/group', query: { filter: facts.group } }];
  if (name === 'site' && facts?.user !== undefined)
    return [{ label: 'Open its sessions', path: '/clients', query: { search: facts.user } }];
  if (facts?.client !== undefined)
    return [
      {
        label: 'Open the client',
        path: '/client',
        query: { id: facts.client, ...(tenant && { tenant }) },
      },
    ];
  if (facts?.holders !== undefined)
    return [...new Set(facts.holders.map(holder => byHolder[holder] ?? slow))];
  // Any other name is the counter of a limit.
  return byName[name] ?? [{ label: 'See who is affected', path: '/refused' }, limits];
}

/** The alarm's message. It also sets off the names of nodes and log servers, which the cluster's own sentences leave plain. */
export function alarmTitle({ message, facts: { node, peer, server } = {} }: Alarm): string {
  return message.replace(/(?<=\b(?:nodes?|machine|server|from|and|of) )[\w.:/-]*\w/g, word =>
    [node, peer, server].includes(word) ? `"${word}"` : word,
  );
}

/** Up to this many alarms with the same code get a line each. More of them share one line. */
const apartMax = 3;

/** Groups the alarms that share a line in the list of problems. Critical alarms come first. */
export function alarmGroups(alarms: readonly Alarm[]): Alarm[][] {
  const sorted = acrossHomes(alarms).toSorted((a, b) => a.severity.localeCompare(b.severity));
  const groups = Map.groupBy(
    sorted,
    ({ name, code, message, mutedUntilMs }) => `${name} ${code ?? message} ${!mutedUntilMs}`,
  );
  return [...groups.values()].flatMap(group =>
    group.length > apartMax ? [group] : group.map(one => [one]),
  );
}

/** Makes one alarm of a problem that several homes report, so that it reads as on a single broker. */
function acrossHomes(alarms: readonly Alarm[]): Alarm[] {
  const problems = Map.groupBy(alarms, one => (one.home === undefined ? one : (one.muteId ?? one)));
  return Array.from(problems.values(), ([{ home, ...first }, ...others]): Alarm => {
    if (home === undefined) return first;
    const { code, facts = {}, message } = first;
    // Which home counted the hits of a limit makes no difference to their cure.
    if (code === 'limit-hit') {
      const count = others.reduce((sum, one) => sum + one.facts!.count!, facts.count!);
      const source = others.every(one => one.facts!.source === facts.source) ? facts.source : '';
      return {
        ...first,
        message: limitHitText({ counter: first.name, count, source: source ?? '' }),
      };
    }
    if (others.length === 0) return { ...first, home };
    return {
      ...first,
      message: `${message.replace(`home ${home}: `, '')} (on ${others.length + 1} homes)`,
    };
  });
}
