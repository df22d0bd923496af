/** Refuses unknown option names, and says which name was probably meant. */

import { isThenable, nearest } from '@godwit/runtime';
import { checkHooks, hookMeantBy, misspelled } from '../hooks/check-hooks.ts';
import { topicRuleFaults } from '../routing/topic-rules.ts';
import { defaultFeatures } from '../settings/features.ts';
import { limitRanges } from '../settings/limits.ts';
import type { BrokerOptions } from './broker-options.ts';

const optionNames = Object.keys({
  limits: true,
  features: true,
  sharedStrategy: true,
  checkPayloadFormat: true,
  queueFullPolicy: true,
  queueQos0: true,
  publishRatePolicy: true,
  sessionTakeover: true,
  memoryBytes: true,
  engine: true,
  mesh: true,
  readers: true,
  bans: true,
  topics: true,
  ack: true,
  ackRules: true,
  willGraceMs: true,
  onFailure: true,
  indexedAttributes: true,
  hooks: true,
  clock: true,
  random: true,
} satisfies Record<keyof BrokerOptions, true>);
const limitNames = Object.keys(limitRanges);
const featureNames = Object.keys(defaultFeatures);

/** Options of other brokers, mostly Aedes, and their counterparts here. */
const counterparts: ReadonlyMap<string, string> = new Map([
  ['persistence', 'engine'],
  ['queueLimit', 'limits.queueMessagesMax'],
  ['maxInflightInbound', 'limits.receiveMaximum'],
  ['maxTopicLevels', 'limits.topicLevelsMax'],
  ['keepaliveLimit', 'limits.keepAliveMaxSeconds'],
  ['drainTimeout', 'limits.slowClientTimeoutMs'],
  ['port', 'broker.listen(url)'],
  ['allowsOrigin', 'broker.attach(server, { allowsOrigin })'],
]);

/** @throws RangeError for an unknown option, limit, feature or hook */
export function checkOptions(options: BrokerOptions): void {
  refuseUnknown(options, optionNames, 'option', optionMeantBy);
  refuseUnknown(options.limits ?? {}, limitNames, 'limit');
  refuseUnknown(options.features ?? {}, featureNames, 'feature');
  refuseUnknown(options.topics ?? {}, ['rewrite', 'subscribe', 'delayMaxSeconds'], 'topic');
  const [fault] = topicRuleFaults(options.topics ?? {}, options.features?.retain);
  if (fault !== undefined) throw new RangeError(`topics.${fault.join(': ')}`);
  if (options.hooks !== undefined) checkHooks(options.hooks);
  if (isThenable(options.engine))
    throw new RangeError('engine: is a promise; did you forget await?');
}

function refuseUnknown(
  given: object,
  known: readonly string[],
  kind: string,
  meantBy: (name: string) => string | undefined = name => nearest(name, known),
): void {
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined || known.includes(name)) continue;
    const meant = meantBy(name);
    const hint = meant === undefined ? '' : `; did you mean ${meant}?`;
    throw new RangeError(`${kind}s.${name}: there is no such ${kind}${hint}`);
  }
}

function optionMeantBy(name: string): string | undefined {
  const hook = hookMeantBy(name);
  if (hook !== undefined) return `hooks.${hook}`;
  if (counterparts.has(name)) return counterparts.get(name);
  const near = nearest(name, [...optionNames, ...limitNames, ...featureNames]);
  if (near === undefined || optionNames.includes(near)) return near;
  return `${limitNames.includes(near) ? 'limits' : 'features'}.${near}`;
}

const listenerNames = [
  'access',
  'ack',
  'allowsOrigin',
  'backlog',
  'connectionsMax',
  'connectsPerSecond',
  'forwardedFor',
  'handshakesMax',
  'handshakeTimeoutMs',
  'messageBytesMax',
  'onAcceptError',
  'onHandshakeError',
  'path',
  'proxyProtocol',
  'allowEmptyClientId',
  'assignedClientIdPrefix',
  'requiredClientIdPrefix',
  'usernameAsClientId',
  'mountPoint',
];
const originAliases = ['verifyClient', 'origin', 'origins', 'allowedOrigins', 'checkOrigin'];

/**
 * Checks the options of `listen`, `attach` and `entrance`. Unrelated members are ignored, because
 * programs pass one object to several listeners.
 * @throws RangeError for a misspelled option, or a hook that belongs in the broker's options
 */
export function checkListenerOptions(options: object): void {
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || listenerNames.includes(name)) continue;
    const hook = hookMeantBy(name);
    let meant = originAliases.includes(name) ? 'allowsOrigin' : misspelled(name, listenerNames);
    if (hook !== undefined) meant = `the broker's hooks.${hook}`;
    if (meant === undefined) continue;
    throw new RangeError(`options.${name}: there is no such option; did you mean ${meant}?`);
  }
}
