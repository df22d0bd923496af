/** Publishes raised and cleared alarms to `$SYS/alarms`, where a flow or a client picks them up. */
import type { Timer } from '@godwit/runtime';
import type { AdminSystem } from '../admin-system.ts';
import type { Alarm } from '../alarms/alarm.ts';

const intervalMs = 2000;

/** All current alarms of one name. */
interface AlarmGroup extends Pick<Alarm, 'name' | 'severity' | 'message'> {
  readonly alarms: readonly Pick<Alarm, 'code' | 'facts' | 'home'>[];
}

export class AlarmPublisher {
  readonly #system: AdminSystem;
  readonly #read: () => readonly Alarm[];
  /** The published alarms by name. Messages contain changing numbers, so they are not compared. */
  readonly #raised = new Map<string, AlarmGroup>();
  #timer: Timer;

  constructor(system: AdminSystem, read: () => readonly Alarm[]) {
    this.#system = system;
    this.#read = read;
    this.#timer = system.clock.after(intervalMs, () => this.#check());
  }

  close(): void {
    this.#timer.cancel();
  }

  #check(): void {
    const system = this.#system;
    this.#timer = system.clock.after(intervalMs, () => this.#check());
    if (!system.publishesAlarms?.() || system.broker.inspector.phase !== 'running') return;
    const current = Map.groupBy(this.#read(), ({ name }) => name);
    for (const [name, alarms] of current) {
      const severity = alarms.some(one => one.severity === 'critical') ? 'critical' : 'warning';
      if (this.#raised.get(name)?.severity === severity) continue;
      const alarm: AlarmGroup = {
        name,
        severity,
        message: alarms.map(one => one.message).join('\n'),
        alarms: alarms.map(({ code, facts, home }) => ({ code, facts, home })),
      };
      // An alarm that nobody could take is tried again.
      if (this.#publish('raised', alarm)) this.#raised.set(name, alarm);
    }
    for (const [name, alarm] of this.#raised) {
      if (!current.has(name) && this.#publish('cleared', alarm)) this.#raised.delete(name);
    }
  }

  #publish(state: 'raised' | 'cleared', alarm: AlarmGroup): boolean {
    const { broker, clock } = this.#system;
    const time = new Date(clock.wallMs()).toISOString();
    return broker.publish('$SYS/alarms', JSON.stringify({ time, state, ...alarm }), { qos: 1 });
  }
}
