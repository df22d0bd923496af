/**
 * Reverses a flow's `to`: finds the topics that the flow writes, and for each the topic that it came
 * from. That works if `to` keeps each wildcard's levels whole, as a change of prefix does.
 */
import { parseEndpoint } from './endpoint.ts';
import { Rule } from './rule.ts';

export interface TopicMapping {
  /** The filter that matches the topics which the flow writes. */
  readonly filter: string;
  /** The topic that the flow turns `topic` into; undefined if there is none. */
  placeOf(topic: string): string | undefined;
  /** The topic that the flow turns into `place`; null if there is none. */
  sourceOf(place: string): string | null;
}

const noPayload = new Uint8Array();

/** Null if `to` cannot be reversed. */
export function topicMappingOf(from: string, to: string): TopicMapping | null {
  const rule = new Rule({ to }, null);
  const placeOf = (topic: string): string | undefined => {
    const flags = { qos: 1, retain: true, properties: {}, timeMs: 0 } as const;
    const verdict = rule.apply({ topic, payload: noPayload, ...flags });
    return verdict.result === 'sent' ? verdict.records[0].place : undefined;
  };
  const levels = parseEndpoint(from).place.split('/');
  // Each wildcard gets a name of its own, which shows where `to` puts it.
  const sample = levels.map((level, at) => (isWildcard(level) ? `~wildcard${at}~` : level));
  const written = placeOf(sample.join('/'))?.split('/');
  if (written === undefined) return null;
  const places = levels.map((level, at) =>
    isWildcard(level) ? written.indexOf(sample[at]) : null,
  );
  if (places.includes(-1)) return null;
  if (levels.at(-1) === '#' && places.at(-1) !== written.length - 1) return null;
  return {
    filter: written.map((level, at) => levels[places.indexOf(at)] ?? level).join('/'),
    placeOf,
    sourceOf(place) {
      const parts = place.split('/');
      const topic = levels
        .flatMap((level, at) => {
          const index = places[at];
          return index === null ? level : parts.slice(index, level === '#' ? undefined : index + 1);
        })
        .join('/');
      return placeOf(topic) === place ? topic : null;
    },
  };
}

function isWildcard(level: string): boolean {
  return level === '+' || level === '#';
}
