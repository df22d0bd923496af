/** Says an alarm in the past tense, for the record of events and for the marks on the charts. */
import type { AlarmCode } from './alarm-codes.ts';
import type { AlarmFacts, AlarmField } from './alarm-facts.ts';
import { limitText } from './limit-text.ts';

/** Each alarm in the past tense. A `{field}` must be a fact that never changes during the alarm. */
const sentences: Readonly<Record<Exclude<AlarmCode, 'limit-hit'>, string>> = {
  'authenticator-failed': 'clients were refused because authentication was unavailable',
  'backup-failed': 'a backup into {file} failed',
  'backup-overdue': 'the backup into {file} was overdue',
  'certificate-expiring': 'the certificate {file} was about to expire',
  'certificate-expired': 'the certificate {file} had expired',
  'certificate-not-yet-valid': 'the certificate {file} was not valid yet',
  'certificate-list-expiring': 'the revocation list {file} was about to expire',
  'certificate-list-expired': 'the revocation list {file} had expired',
  'certificate-list-not-yet-valid': 'the revocation list {file} was not valid yet',
  'damage-set-aside': 'the file {file} was damaged or missing',
  'database-failed': 'the database of an authenticator failed',
  'disk-almost-full': 'the disk of {file} was almost full',
  'drain-active': 'a drain kept new clients out',
  'file-unusable': 'a file or a stored setting could not be used',
  'home-silent': 'home {home} did not answer',
  'home-out-of-date': 'a home could not update its bans, users, rules or limits',
  'limit-almost-reached': 'the limit {key} was almost reached',
  'limit-almost-reached-users': 'the store of users was almost full',
  'load-high': 'the broker was {state}',
  'login-certificate-expiring': 'a user’s certificate was about to expire',
  'login-certificate-expired': 'a user’s certificate had expired',
  'login-client-certificate-expiring':
    'a client used a certificate that had expired or was about to',
  'login-old-password-expiring': 'a user’s old password was about to expire',
  'login-old-password-in-use': 'a client still used an old password',
  'memory-full': 'the memory budget was used up',
  'memory-heap-small': 'Node’s heap was too small for the memory budget',
  'queue-blocked': 'the queue {queue} was blocked by its oldest job',
  'queue-failing': 'most jobs of the queue {queue} failed',
  'queue-stalled': 'no worker of the queue {queue} acknowledged its jobs in time',
  'queue-group-stalled': 'the group {group} had a backlog that its idle workers did not get',
  'queue-group-hoarded':
    'the worker {client} held many jobs of the group {group} beside an idle worker',
  'queue-group-right-missing': 'the backlog of the group {group} waited for a right',
  'queue-no-worker': 'the queue {queue} had waiting jobs and no worker',
  'queue-qos0-worker': 'a worker took jobs of the queue {queue} with QoS 0',
  'queue-almost-full': 'the queue {queue} was full or almost full',
  'queue-dead-letters': 'the queue {queue} had dead letters',
  'queue-dead-letters-lost': 'the queue {queue} deleted dead letters to free space',
  'session-abandoned':
    'the client {client} was offline for a long time, while its queue kept growing',
  'session-right-missing': 'the queue of the client {client} waited for a right',
  'site-away': 'the site {user} was offline',
  'stream-deletes-early': 'the stream {stream} was full, and deleted messages before their time',
  'tenant-offline': 'many clients of the tenant {mountPoint} were offline',
  'tenant-over-rate': 'the tenant {mountPoint} exceeded its rate limit',
  'storage-database-failed': 'the database of the storage failed',
  'storage-standby-gone': 'the standby broker was gone',
  'storage-database-lost-data': 'the database of the storage had gone back in time',
  'storage-not-ready': 'the storage was not ready ({state})',
  'flow-all-paused': 'all flows were paused because the data was a copy',
  'flow-gone': 'flow {flow} had left the configuration with messages waiting',
  'flow-error': 'flow {flow} was stalled by an error',
  'flow-paused': 'flow {flow} was paused by an operator',
  'flow-dropping': 'flow {flow} dropped messages',
  'flow-almost-full': 'flow {flow} was full or almost full',
  'flow-dead-letters': 'flow {flow} had dead letters',
  'flow-dead-letters-lost': 'flow {flow} lost its oldest dead letters',
  'flow-target-lost': 'the target of flow {flow} lost messages that it had acknowledged',
  'flow-holds-home': 'flow {flow} kept home {home} from leaving',
  'no-home': 'there was no home (active node), so no client was served',
  'home-not-serving': 'home {home} was {state}, so its clients waited',
  'no-standby': 'a home had no node that could take it over',
  'copy-incomplete': 'node {node} had no up-to-date copy',
  'too-little-memory': 'node {node} had too little memory to take over',
  'node-down': 'node {node} was down',
  'node-not-serving': 'node {node} served no clients',
  'node-set-aside': 'node {node} was set aside',
  'log-server-down': 'the log server {server} was down',
  'log-server-slow': 'the log server {server} was slow',
  'log-server-behind': 'the log server {server} was behind',
  'log-server-unchecked': 'no node checked the log server {server}',
  'replicas-unknown': 'the replicas of a log were not known',
  'replicas-rebuilding': 'a log server had lost records, and was being rebuilt',
  'replicas-lost': 'no running log server had all records',
  'too-few-replicas': 'too few replicas were up to date to survive a death',
  'setting-differs': 'the setting {key} differed between nodes {peer} and {node}',
  'version-differs': 'the version differed between nodes {peer} and {node}',
  'copies-found': 'nodes had copies of data that the log servers lacked',
  'no-quorum': 'node {node} reached no quorum of the log servers',
  'no-link': 'node {node} could not link to node {peer}',
  'home-out-of-reach': 'node {node} reached no home, and closed its client ports',
  'most-homes-out-of-reach': 'node {node} reached too few homes, and closed its client ports',
  'peer-ports-closed': 'node {node} could not connect to ports of machine {peer}',
  'node-draining': 'a drain kept new clients out of node {node}',
  'node-disk-almost-full': 'the disk of node {node} was almost full',
  'node-file-unusable': 'node {node} could not use a file',
  'node-certificate-unusable': 'node {node} could not use its new certificates',
  'node-certificate-expiring': 'the certificate of node {node} was about to expire',
  'authority-expiring': 'the authority of {file} was about to expire',
  'clock-differs': 'node {node} found that the clocks differed',
  'copy-failed': 'node {node} could not update its copy',
  'folder-failed': 'node {node} could not update {file}',
  'term-failed': 'node {node} failed as the home',
  'logs-lost': 'the log servers had no data of this cluster',
  'adoption-unfinished': 'an adoption or a restore had not finished',
  'homes-setting-blocked': 'the setting cluster.homes could not be applied',
  'resize-blocked': 'the cluster could not have a home for each machine',
  'routing-unfit': 'a listener or an authenticator did not suit several homes',
  'replica-repair-failed': 'the repair of a replica failed',
  'log-server-unfit': 'a log server had wrong settings or too little space',
  'log-server-gone': 'a log server that was gone still belonged to the cluster',
  'stray-vote': 'the log server {server} had a vote, but belonged to no machine',
};

interface Told {
  readonly name: string;
  readonly code?: string | undefined;
  readonly facts?: AlarmFacts | undefined;
  readonly message: string;
}

/** Says an alarm in the past tense, or quotes its message if its code or a fact is unknown. */
export function pastText({ name, code, facts = {}, message }: Told): string {
  if (code === 'start-unclean') return message;
  if (code === 'limit-hit') return limitText(name);
  let isWhole = true;
  const text = sentences[code as keyof typeof sentences]?.replace(
    /\{(\w+)\}/g,
    (_, field: AlarmField) => {
      isWhole &&= facts[field] !== undefined;
      return field === 'state' || field === 'home'
        ? `${facts[field]}`
        : JSON.stringify(facts[field]);
    },
  );
  return text && isWhole ? text : `an alarm said: ${message}`;
}
