/** Fault injection for tests: drops, delays or refuses packets, and freezes clients. */
import { ReasonCode } from '@godwit/protocol';
import {
  describeFilter,
  matchesFilter,
  type PacketFilter,
  type PassingPacket,
} from './packet-filter.ts';
import { refusalOf } from './refusal.ts';
import type { Waits } from './waits.ts';
import type { Fate, Wire } from './wire.ts';

/** Selects which matching packets a fault hits. Default: the next one. */
export interface Occurrence extends PacketFilter {
  /** The first matching packet to hit, counted from now. Default: 1. */
  readonly nth?: number;
  /** How many packets to hit, starting at `nth`. Default: 1; `Infinity` for all. */
  readonly times?: number;
}

/** An injected fault. */
export interface Fault {
  /**
   * Resolves when the fault has hit a packet.
   * @throws AssertionError if no matching packet comes
   */
  struck(): Promise<void>;
  /** Removes the fault. */
  end(): void;
}

interface Rule extends Occurrence {
  seen: number;
  struck: number;
  readonly fateOf: (passing: PassingPacket) => Fate;
}

const pass: Fate = { kind: 'pass' };

export class Faults {
  readonly #wires: ReadonlyMap<Wire, number>;
  readonly #waits: Waits;
  readonly #rules: Set<Rule>;

  constructor(wires: ReadonlyMap<Wire, number>, waits: Waits) {
    this.#wires = wires;
    this.#waits = waits;
    this.#rules = new Set();
  }

  /**
   * Drops a packet, as if the receiver died before reading it. MQTT resends only after a reconnect.
   */
  drop(which: Occurrence): Fault {
    return this.#add(which, () => ({ kind: 'drop' }));
  }

  /** Breaks the connection instead of passing a packet on. */
  cut(which: Occurrence): Fault {
    return this.#add(which, () => ({ kind: 'cut' }));
  }

  /** Delays a packet, and all packets behind it, by `delayMs` of virtual time. */
  delay(which: Occurrence, delayMs: number): Fault {
    return this.#add(which, () => ({ kind: 'delay', delayMs }));
  }

  /**
   * Refuses a CONNECT, PUBLISH or SUBSCRIBE before the broker sees it, by default with 0x87 (not
   * authorized). Before 5.0 a PUBLISH cannot be refused, so it is acknowledged and dropped.
   */
  refuse(which: Occurrence, reasonCode: ReasonCode = ReasonCode.notAuthorized): Fault {
    return this.#add(which, ({ packet }) => ({
      kind: 'refuse',
      ...refusalOf(packet, reasonCode),
    }));
  }

  /**
   * Stops a client's traffic in both directions without an error, like a hung process or a dead
   * network.
   *
   * @returns a function that resumes the traffic
   * @throws RangeError if the client is not connected
   */
  freeze(clientId: string): () => void {
    const wire = this.#wires.keys().find(({ conversation }) => conversation.clientId === clientId);
    if (wire === undefined) throw new RangeError(`no client '${clientId}' is connected`);
    wire.freeze();
    return () => wire.thaw();
  }

  /** Removes all pending faults. */
  clear(): void {
    this.#rules.clear();
  }

  /** Decides what happens to a packet. The oldest matching fault wins. */
  fateOf(passing: PassingPacket): Fate {
    for (const rule of this.#rules) {
      if (!matchesFilter(rule, passing)) continue;
      const { nth = 1, times = 1 } = rule;
      rule.seen += 1;
      if (rule.seen < nth) continue;
      const fate = rule.fateOf(passing);
      rule.struck += 1;
      if (rule.struck >= times) this.#rules.delete(rule);
      return fate;
    }
    return pass;
  }

  #add(which: Occurrence, fateOf: Rule['fateOf']): Fault {
    const { nth = 1, times = 1 } = which;
    if (!(nth >= 1 && times >= 1)) throw new RangeError('nth and times: expected 1 or more');
    const rule: Rule = { ...which, seen: 0, struck: 0, fateOf };
    this.#rules.add(rule);
    const struck = (): true | undefined => (rule.struck > 0 ? true : undefined);
    return {
      struck: async () => void (await this.#waits.until(describeFilter(which), struck)),
      end: () => void this.#rules.delete(rule),
    };
  }
}
