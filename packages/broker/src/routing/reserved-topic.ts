/** The broker's own topics. Clients may subscribe to them, but not publish. (Section 4.7.2) */

/** Mosquitto's bridges publish their state to this topic on both brokers. */
const bridgeState = /^\$SYS\/broker\/connection\/[^/]+\/state$/;

/** Delayed messages wait below this prefix. See `Router.hasDelayed`. */
export const delayedPrefix = '$godwit-delayed/';

/** The clients' presence records are below this prefix. See `Router.hasPresence`. */
export const presencePrefix = '$presence/';

/** Each home with presence retains this topic itself, so that its next start knows of the records. */
export const presenceMarker = '$SYS/presence';

/** Changes of presence appear below this prefix, as in EMQX. Unlike other `$SYS` topics, they reach all homes. */
export const clientEventsPrefix = '$SYS/brokers/';

/** Messages that a schema has refused appear below this prefix. See `Router.schemas`. */
export const rejectedPrefix = '$rejected/';

/** A broker that is aware of Sparkplug owns this tree. See `Router.hasBirths`. */
export const sparkplugPrefix = '$sparkplug/';

/** The copy of a Sparkplug birth has this prefix before the birth's topic. */
export const certificatePrefix = '$sparkplug/certificates/';

const birthTopic = /^spBv1\.0\/[^/]+\/(NBIRTH|DBIRTH\/[^/]+)\/[^/]+$/;

/** Whether `topic` is that of the birth of a Sparkplug edge node or device. */
export function isBirthTopic(topic: string): boolean {
  return birthTopic.test(topic);
}

/** Whether a topic or filter lies below `$stream/` or `$queue/`. See `Router.hasFeeds`. */
export function isFeedTopic(topic: string): boolean {
  return topic.startsWith('$stream/') || topic.startsWith('$queue/');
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
