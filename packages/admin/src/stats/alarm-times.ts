/** Remembers since when each alarm has been in a list that is computed anew each second. */
import type { Alarm } from '../alarms/alarm.ts';
import { alarmSubject } from '../alarms/alarm-subject.ts';

export class AlarmTimes {
  #previous: readonly Alarm[] = [];

  /** Gives each alarm its `since`, unless it has one. An alarm that has ended starts anew. */
  stamp(alarms: readonly Alarm[], nowMs: number): Alarm[] {
    const same = new Map(this.#previous.map(one => [keyOf(one), one.since]));
    const current = new Set(alarms.map(keyOf));
    // Counts and errors change, so an ended alarm about the same subject goes on.
    const ended = this.#previous.filter(one => !current.has(keyOf(one)));
    const similar = new Map(ended.map(one => [shapeOf(one), one.since]));
    const now = new Date(nowMs).toISOString();
    const stamped = alarms.map(one => ({
      ...one,
      since: one.since ?? same.get(keyOf(one)) ?? similar.get(shapeOf(one)) ?? now,
    }));
    this.#previous = stamped;
    return stamped;
  }
}

function keyOf({ name, message }: Alarm): string {
  return `${name} ${message}`;
}

function shapeOf(alarm: Alarm): string {
  return `${alarm.home} ${alarmSubject(alarm)}`;
}
