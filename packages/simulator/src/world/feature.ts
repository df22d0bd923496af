/** What a feature brings to a simulation: its configuration, its actions and its own model. */
import type { AsyncHooks } from '@godwit/broker';
import type { ConfigChanges } from './home-config.ts';

/** Something that a client, the operator or a fault does, and its usual chance in each step. */
export type Action = readonly [chance: number, run: () => unknown];

export interface Feature {
  /** The keys that the feature needs now. After a change, it calls `World.reconfigure`. */
  settings?(): ConfigChanges;
  /** Adds to the hooks of each broker. */
  hooks?(others: AsyncHooks): AsyncHooks;
  readonly actions?: readonly Action[];
  /** Ends the feature's faults and restrictions. */
  calm?(): void;
  /** Brings the feature's absent clients back. */
  reconnect?(): void;
  /** The promises that are not fulfilled yet. A calm world has to fulfil them within minutes. */
  open?(): string[] | Promise<string[]>;
  /** Runs once, when all promises are fulfilled. It may check more, and clears up what raises alarms. */
  finish?(): Promise<void>;
  /** Stops everything that would go on running. */
  end?(): void;
}
