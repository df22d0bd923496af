/** Merges the topics that match a search: those with a retained message, and those seen live. */
import type { RetainedPreview } from '../api/answers.ts';
import type { Pulse } from './pulse.ts';
import { topicOrder } from './topic-tree.ts';

export interface FoundTopic {
  readonly topic: string;
  readonly message: RetainedPreview | null;
}

/**
 * @param retained the retained messages that the broker has found for the same search
 * @param recalled the topics of the last messages that the broker has found for it
 */
export function findTopics(
  search: string,
  retained: readonly RetainedPreview[],
  pulse: Pulse,
  inPayloads = false,
  recalled: readonly string[] = [],
): readonly FoundTopic[] {
  const messages = new Map(retained.map(message => [message.topic, message]));
  return [...new Set([...messages.keys(), ...recalled, ...pulse.find(search, inPayloads)])]
    .sort(topicOrder)
    .map(topic => ({ topic, message: messages.get(topic) ?? null }));
}
