/** The broker's own topics. Clients may subscribe to them, but not publish. (Section 4.7.2) */

/** Mosquitto's bridges publish their state to this topic on both brokers. */
const bridgeState = /^\$SYS\/broker\/connection\/[^/]+\/state$/;

/** Changes of presence appear below this prefix, as in EMQX. Unlike other `$SYS` topics, they reach all homes. */
export const clientEventsPrefix = '$SYS/brokers/';

/** Clients subscribe below these prefixes to read a stream or to work on a queue. */
export const feedPrefixes: readonly string[] = ['$stream/', '$queue/'];

/** Whether a topic or filter lies below `$stream/` or `$queue/`. */
export function isFeedTopic(topic: string): boolean {
  return feedPrefixes.some(prefix => topic.startsWith(prefix));
}

/** Whether a subscription takes messages away from other subscribers, instead of reading copies. */
export function takesMessages(filter: string): boolean {
  return filter.startsWith('$share/') || filter.startsWith('$queue/');
}

/** Whether `topic` is closed to all publishing clients, regardless of their permissions. */
export function isReserved(topic: string): boolean {
  if (!topic.startsWith('$SYS')) return false;
  return (topic.length === 4 || topic[4] === '/') && !bridgeState.test(topic);
}

/** Whether `topic` has a bridge's state. Each home of a mesh gets it, and retains it itself. */
export function isBridgeState(topic: string): boolean {
  return topic.startsWith('$SYS') && bridgeState.test(topic);
}

/** Whether each home of a mesh serves a topic or filter from its own `$SYS`. */
export function isLocalTopic(topic: string): boolean {
  return topic.startsWith('$SYS') && (topic.length === 4 || topic[4] === '/');
}

/** Whether a home keeps the live messages of a topic or filter to its own subscribers. */
export function isHomesOwn(topic: string): boolean {
  return isLocalTopic(topic) && !topic.startsWith(clientEventsPrefix);
}
