/**
 * Warns of options and events that do not exist, once per name, and suggests what was meant. They
 * are not errors, because a program with a stray option may work well enough.
 */
import type { NameKind } from './settings.ts';

const call = 'signal timeoutMs';
const message = `qos retain payloadFormatIndicator expiryMs contentType responseTopic
  correlationData userProperties`;

/** The valid names of each kind. */
const knownNames: Readonly<Record<NameKind, ReadonlySet<string>>> = {
  client: setOf(`${call} clientId protocolVersion transport credentials auth session will
    keepAliveMs reconnect connectTimeoutMs receiveMaximum maximumPacketSize queue topicAliases
    requestResponseInformation inflightMax userProperties use clock random tls headers proxy attach`),
  publish: setOf(`${call} ${message} until`),
  subscribe: setOf(`${call} qos share noLocal retainAsPublished retainHandling userProperties
    subscriptionIdentifier ack qos0MessagesMax qos0BytesMax whenFull`),
  each: setOf('concurrency keyBy onError'),
  close: setOf(`${call} drain reasonCode reasonString sessionExpiryMs userProperties`),
  call: setOf(call),
  event: setOf('up down subscriptionlost unhandled undelivered oversized'),
};

/** The valid names inside the client options that are objects themselves. */
const groups: readonly [string, ReadonlySet<string>][] = Object.entries({
  credentials: setOf('username password'),
  session: setOf('cleanStart expiryMs store'),
  reconnect: setOf('minMs maxMs jitter resetAfterMs retry followServerReference'),
  queue: setOf('messagesMax bytesMax whenFull qos0Offline triesMax'),
  topicAliases: setOf('outbound inboundMaximum'),
  tls: setOf('ca cert key passphrase serverName rejectUnauthorized minVersion alpnProtocols'),
  will: setOf(`${message} topic payload delayMs`),
});

/** Names from MQTT.js whose counterparts are spelled quite differently. */
const counterparts: ReadonlyMap<string, string> = new Map(
  Object.entries({
    clean: 'session.cleanStart',
    reconnectPeriod: 'reconnect.minMs',
    queueQoSZero: 'queue.qos0Offline',
    outgoingStore: 'session.store',
    socksProxy: 'proxy',
    wsOptions: 'headers',
    messageExpiryInterval: 'expiryMs',
    nl: 'noLocal',
    rap: 'retainAsPublished',
    rh: 'retainHandling',
    connect: 'up',
    close: 'down',
    offline: 'down',
    disconnect: 'down',
    error: 'down',
    message: 'subscription.each()',
  }),
);

/** Upper bound on warnings in one process. */
const warningsMax = 100;
const warned: Set<string> = new Set();

/** Warns of each key of `given` that is not a valid name of this kind. */
export function warnOfUnknownNames(kind: NameKind, given: object): void {
  // A received message may serve as the options that republish it.
  if (kind === 'publish' && given && 'payload' in given) return;
  check(kind, given, knownNames[kind], '');
  if (kind !== 'client') return;
  for (const [group, names] of groups) {
    const value: unknown = Reflect.get(given, group);
    if (value && typeof value === 'object') check(kind, value, names, `${group}.`);
  }
}

function check(kind: NameKind, given: object, names: ReadonlySet<string>, prefix: string): void {
  for (const name in given) {
    if (names.has(name) || Reflect.get(given, name) === undefined) continue;
    const subject = `${kind === 'event' ? kind : `${kind} option`} '${prefix}${name}'`;
    if (warned.has(subject) || warned.size >= warningsMax) continue;
    warned.add(subject);
    const group = kind === 'client' && groups.find(([, members]) => members.has(name));
    const meant = group
      ? `${group[0]}.${name}`
      : (counterparts.get(name) ?? closest(name, names, prefix));
    const text = `@godwit/client: unknown ${subject}${meant ? `; did you mean '${meant}'?` : ''}`;
    if (globalThis.process?.emitWarning) globalThis.process.emitWarning(text);
    else console.warn(text);
  }
}

/** The valid name that differs from `name` in the fewest letters, if it is close enough. */
function closest(name: string, names: ReadonlySet<string>, prefix: string): string | undefined {
  const [best] = [...names].sort((a, b) => editDistance(name, a) - editDistance(name, b));
  return editDistance(name, best) <= Math.max(2, name.length / 3) ? prefix + best : undefined;
}

/** The Levenshtein distance, ignoring case. */
function editDistance(from: string, to: string): number {
  let row = Array.from({ length: to.length + 1 }, (_, at) => at);
  for (const letter of from.toLowerCase()) {
    const above = row;
    row = [above[0] + 1];
    for (const [at, other] of [...to.toLowerCase()].entries()) {
      row.push(Math.min(row[at] + 1, above[at + 1] + 1, above[at] + Number(letter !== other)));
    }
  }
  return row[to.length];
}

function setOf(words: string): ReadonlySet<string> {
  return new Set(words.split(/\s+/));
}
