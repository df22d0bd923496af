/**
 * A listener's mount point: a prefix that the broker adds to each topic from its clients, and
 * removes from each topic to them. '' stands for no mount point.
 */
import { isValidTopicName, parseTopicFilter } from '@godwit/protocol';

type TopicTest = (topic: string) => boolean;

/** Says what is wrong with a configured mount point; null if it is valid. */
export function mountPointFault(mountPoint: string): string | null {
  const isValid =
    typeof mountPoint === 'string' && isValidTopicName(mountPoint) && !mountPoint.startsWith('$');
  return isValid ? null : 'must be a topic prefix such as "tenant/", without +, # or a leading $';
}

/** Adds the mount point to a filter, after `$share/NAME/`. An invalid filter stays invalid. */
export function mountFilter(mountPoint: string, filter: string): string {
  const parsed = mountPoint === '' ? null : parseTopicFilter(filter);
  if (parsed === null) return filter;
  return filter.slice(0, -parsed.filter.length) + mountPoint + parsed.filter;
}

/**
 * Limits a receive filter to topics below the mount point. A session may bring other subscriptions
 * and messages from another listener, and `tenant/#` also matches `tenant`.
 */
export function confine(mountPoint: string, allows: TopicTest | null): TopicTest | null {
  if (mountPoint === '') return allows;
  return topic => topic !== mountPoint && topic.startsWith(mountPoint) && (allows?.(topic) ?? true);
}
