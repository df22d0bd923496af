/**
 * Brings the events and traced packets of all homes into one stream. Each home collects them in a
 * tap, which the first home empties five times per second. Order holds within each home only.
 */
import type { TraceFilter } from '@godwit/broker';
import { systemRandom, type Timer } from '@godwit/runtime';
import type { AdminSystem } from '../admin-system.ts';
import type { EventSource } from '../http/events.ts';
import { clientEvents } from '../routes/events/client-events.ts';
import { packetEvents } from '../routes/events/packet-events.ts';
import type { HomeCalls, Procedure } from './home-calls.ts';

const pollMs = 200;
/** A tap that nobody empties for so long is closed. */
const leaseMs = 10_000;
/** Upper bound on the events in one tap. More are only counted. */
const eventsMax = 900;

type Event = readonly [name: string, data: object];

interface Wanted {
  readonly id: string;
  /** The packets to trace; null for the events of clients. */
  readonly filter: TraceFilter | null;
}

interface Tap {
  readonly events: Event[];
  missed: number;
  lease?: Timer;
  stop?: () => void;
}

export class EventTaps {
  readonly #system: AdminSystem;
  readonly #calls: HomeCalls;
  readonly #taps = new Map<string, Tap>();
  readonly #openAt: Procedure<Wanted, void>;
  readonly #emptyAt: Procedure<Wanted, readonly Event[]>;
  readonly #closeAt: Procedure<string, void>;
  #isClosed = false;

  constructor(system: AdminSystem, calls: HomeCalls) {
    this.#system = system;
    this.#calls = calls;
    this.#openAt = calls.define('openTap', (wanted: Wanted) => void this.#renew(wanted));
    this.#emptyAt = calls.define('emptyTap', (wanted: Wanted) => this.#empty(wanted));
    this.#closeAt = calls.define('closeTap', (id: string) => this.#close(id));
  }

  /** Resolves once every home that answers is collecting. Other homes join later. */
  async open(filter: TraceFilter | null): Promise<EventSource> {
    const wanted = { id: Buffer.from(systemRandom.bytes(8)).toString('hex'), filter };
    await this.#calls.gather(home => this.#openAt(home, wanted));
    return send => {
      const asked = new Set<number>();
      const missing = new Set<number>();
      let timer: Timer | null = null;
      const forward = async (home: number): Promise<void> => {
        asked.add(home);
        const events = await this.#emptyAt(home, wanted).catch(() => null);
        asked.delete(home);
        const notice: Event[] = missing.has(home) ? [] : [['unreachable', {}]];
        if (events === null) missing.add(home);
        else missing.delete(home);
        for (const [name, data] of events ?? notice)
          if (timer !== null) send(name, { ...data, home });
      };
      const poll = (): void => {
        timer = this.#system.clock.after(pollMs, poll);
        for (const home of this.#calls.network.homes()) if (!asked.has(home)) void forward(home);
      };
      poll();
      return () => {
        timer?.cancel();
        timer = null;
        this.#calls.gather(home => this.#closeAt(home, wanted.id)).catch(() => {});
      };
    };
  }

  close(): void {
    this.#isClosed = true;
    for (const id of this.#taps.keys()) this.#close(id);
  }

  /** Opens the tap if necessary, and extends its lease. */
  #renew({ id, filter }: Wanted): Tap {
    const system = this.#system;
    const tap = this.#taps.get(id) ?? { events: [], missed: 0 };
    if (this.#isClosed) return tap;
    const collect = (name: string, data: object): void => {
      if (tap.events.length >= eventsMax) tap.missed += 1;
      else
        tap.events.push([name, { time: new Date(system.clock.wallMs()).toISOString(), ...data }]);
    };
    tap.stop ??= (filter === null ? clientEvents(system) : packetEvents(system, filter))(
      collect,
      () => {},
    );
    tap.lease?.cancel();
    tap.lease = system.clock.after(leaseMs, () => this.#close(id));
    this.#taps.set(id, tap);
    return tap;
  }

  #empty(wanted: Wanted): readonly Event[] {
    const tap = this.#renew(wanted);
    if (tap.missed > 0) tap.events.push(['missed', { count: tap.missed }]);
    tap.missed = 0;
    return tap.events.splice(0);
  }

  #close(id: string): void {
    const tap = this.#taps.get(id);
    this.#taps.delete(id);
    tap?.lease?.cancel();
    tap?.stop?.();
  }
}
