/** Shows what a flow would make of a message. It sends nothing and connects to nothing. */
import { topicMatchesFilter } from '@godwit/protocol';
import { parseEndpoint } from '../rules/endpoint.ts';
import { Rule } from '../rules/rule.ts';
import type { FlowMessage } from '../rules/variables.ts';
import { parseRemoteUrl } from './remote-address.ts';
import { type FlowSettings, type FlowsSettings, remoteOf, shownToOf } from './settings.ts';

export interface TrialRecord {
  readonly to: string;
  readonly key: string;
  readonly payload: string;
}

/**
 * `reason` is null for a message that is sent. `to`, `key` and `payload` are those of its first
 * record, and null for a message that is not sent.
 */
export interface Trial {
  readonly result: 'sent' | 'filtered' | 'dead';
  readonly to: string | null;
  readonly key: string | null;
  readonly payload: string | null;
  readonly reason: string | null;
  /** All records, if the flow has `each` and the message is sent. */
  readonly records?: readonly TrialRecord[];
}

const unsent = { to: null, key: null, payload: null };

/** @throws RangeError for a flow that is not valid */
export function tryFlow(settings: FlowsSettings, flow: FlowSettings, message: FlowMessage): Trial {
  const [from, to] = [parseEndpoint(flow.from), parseEndpoint(flow.to)];
  const target = remoteOf(settings, flow.to);
  if (target === undefined) throw new RangeError(`to: there is no [remotes.${to.remote}]`);
  const shown = { ...flow, to: shownToOf(flow.to, target) };
  const rule = new Rule(shown, target && parseRemoteUrl(target.url).kind);
  if (from.remote === null && !topicMatchesFilter(message.topic, from.place)) {
    return {
      result: 'filtered',
      ...unsent,
      reason: `from: the topic does not match ${from.place}`,
    };
  }
  const verdict = rule.apply(message);
  if (verdict.result !== 'sent')
    return { result: verdict.result, ...unsent, reason: verdict.reason };
  const records = verdict.records.map(({ place, key, payload }) => ({
    to: to.remote === null ? place : `${to.remote}:${place}`,
    key,
    payload: new TextDecoder().decode(payload),
  }));
  return { result: 'sent', ...records[0], reason: null, ...(flow.each && { records }) };
}
