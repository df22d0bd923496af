/** Fills the topic tree with the last messages that the broker remembers. */
import { call } from '../api/request.ts';
import { fromBase64 } from '../format/payload.ts';
import type { Pulse } from './pulse.ts';

/** The most messages that the broker returns for one request. */
const messagesMax = 1_000;

/**
 * @param search a part of the topics, or a topic filter; empty for all topics
 * @returns the topics that were found
 */
export async function recallTopics(
  pulse: Pulse,
  search: string,
  inPayloads = false,
): Promise<string[]> {
  const query = { [inPayloads ? 'find' : 'search']: search || undefined, limit: messagesMax };
  const { items } = await call('get /last-messages', { query });
  const seen = new Set<string>();
  const found: string[] = [];
  for (const { topic, atMs, clientId, qos, retain, payloadBytes, previewBase64 } of items) {
    // Only the broker's retained messages say whether a retained value still exists.
    if (!retain && !seen.has(topic)) {
      const payload = fromBase64(previewBase64);
      const origin = { publisher: clientId, qos, retain };
      const isCut = payload.length < payloadBytes;
      pulse.recall(topic, { atMs, payload, origin, isCut });
      found.push(topic);
    }
    seen.add(topic);
  }
  pulse.showRecalled();
  return found;
}
