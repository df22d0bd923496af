/** A way in: one listener's own bounds, who decides about its clients, and what has come by it. */
import type { Clock } from '@godwit/runtime';
import type { AccessHooks } from '../hooks/hooks.ts';
import type { AckLevel } from '../settings/ack-level.ts';
import { bucketOf, type TokenBucket } from '../time/token-bucket.ts';
import type { ConnectRules } from './connect-rules.ts';

/** How clients of one listener are served; see {@link Broker.entrance}. */
export interface EntranceOptions extends ConnectRules {
  /** Hooks see this name as `client.listener`. */
  readonly name?: string | undefined;
  /** What acknowledgements promise; the broker's by default. */
  readonly ack?: AckLevel | undefined;
  /** Open connections; one more is closed unanswered (`connectionsRefusedListener`). */
  readonly connectionsMax?: number | undefined;
  /** Connections a second; those above are refused with 0x9F (`connectsRefusedRate`). */
  readonly connectsPerSecond?: number | undefined;
  /**
   * Decides about clients that come by it, in place of the broker's own hooks: what is not given here
   * is allowed. By default it is the broker's hooks that decide.
   */
  readonly access?: AccessHooks | undefined;
}

/** What a broker has for entrances that say nothing of their own. */
export interface EntranceDefaults {
  readonly ack: AckLevel;
  readonly access: AccessHooks;
  readonly burstMs: number;
}

/** A connection that has a place, to be given back with {@link Admission.leave}. */
export interface Ticket {
  readonly entrance: Entrance;
  /** Under which its address is counted; '' when it is not. */
  readonly addressKey: string;
  /** Reason code to refuse its CONNECT with; 0 for none. */
  readonly refusal: number;
}

export class Entrance {
  /** Of all who are welcome and whose addresses are not counted. */
  readonly plainTicket: Ticket;
  readonly name: string | undefined;
  readonly rules: ConnectRules;
  readonly ack: AckLevel;
  readonly access: AccessHooks;
  readonly connectionsMax: number;
  /** Null where the rate is not bounded. */
  readonly rate: TokenBucket | null;
  connections: number;

  /** @throws RangeError for a bound that is no whole number above 0 */
  constructor(options: EntranceOptions, defaults: EntranceDefaults, clock: Clock) {
    const { connectionsMax = Number.POSITIVE_INFINITY, connectsPerSecond } = options;
    for (const name of ['connectionsMax', 'connectsPerSecond'] as const) {
      const value = options[name];
      if (value === undefined || (Number.isInteger(value) && value > 0)) continue;
      throw new RangeError(`${name}: is ${value}, expected a whole number above 0`);
    }
    this.name = options.name;
    this.rules = options;
    this.ack = options.ack ?? defaults.ack;
    this.access = options.access ?? defaults.access;
    this.connectionsMax = connectionsMax;
    this.rate = bucketOf(connectsPerSecond ?? 0, defaults.burstMs, clock.monotonicMs());
    this.connections = 0;
    this.plainTicket = { entrance: this, addressKey: '', refusal: 0 };
  }
}
