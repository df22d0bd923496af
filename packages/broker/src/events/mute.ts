/** An operator's wish not to hear of a problem for a time, as the record of events keeps it. */
import type { SectionRules } from './event-section.ts';

export interface Mute {
  /** The `muteId` of an alarm or a cause. */
  readonly id: string;
  /** Wall time. A mute that has been lifted stays on record with a time in the past. */
  readonly untilMs: number;
  /** The wall time of the request. Version 0.8.0 did not record it. */
  readonly setAtMs?: number;
}

export const muteRules: SectionRules<Mute> = {
  keyOf: ({ id }) => id,
  causeOf: () => 'mute',
  toStored: mute => mute,
  join: (_, recent) => recent,
};
