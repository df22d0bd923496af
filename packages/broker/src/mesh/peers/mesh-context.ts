/** The parts of a broker that its mesh uses, and the mesh's settings. */

import type { AttributeTable } from '../../attributes/attribute-table.ts';
import type { Durability } from '../../durable/durability.ts';
import type { LoadMonitor } from '../../load/load-monitor.ts';
import type { MemoryBudget } from '../../load/memory-budget.ts';
import type { Flusher } from '../../output/flusher.ts';
import type { DistributeContext } from '../../publishing/distribute.ts';
import type { QueueTotal } from '../../session/delivery.ts';
import type { Session } from '../../session/session.ts';
import type { SessionTable } from '../../session/session-table.ts';
import type { Limits } from '../../settings/limits.ts';
import type { QueueFullPolicy } from '../../settings/queue-full-policy.ts';
import type { MeshOptions } from '../../shares/mesh-types.ts';
import type { TimerWheel } from '../../time/timer-wheel.ts';

export interface MeshContext extends DistributeContext {
  readonly flusher: Flusher;
  readonly queueFullPolicy: QueueFullPolicy;
  /** The backlogs of balanced groups. */
  readonly groups: { readonly isEmpty: boolean };
  readonly wheel: TimerWheel;
  readonly queued: QueueTotal;
  readonly load: LoadMonitor;
  readonly limits: Limits;
  readonly memory: MemoryBudget;
  readonly sessions: SessionTable;
  readonly attributes: AttributeTable<Session>;
}

export type MeshSettings = {
  readonly [Key in keyof MeshOptions]-?: NonNullable<MeshOptions[Key]>;
} & {
  readonly strictOrder: boolean;
};

/** Fills in the defaults. @throws RangeError */
export function meshSettings(options: MeshOptions, strictOrder: boolean): MeshSettings {
  const {
    self,
    store,
    diesTogether = false,
    onWarning = () => {},
    notifies = () => true,
  } = options;
  const { leaseMs = 3000, queueBytesMax = 1024 ** 3, sharesPerMove = 64 } = options;
  const numbers = { leaseMs, queueBytesMax, sharesPerMove };
  for (const [name, value] of Object.entries(numbers)) {
    if (Number.isSafeInteger(value) && value > 0) continue;
    throw new RangeError(`mesh.${name}: is ${value}, expected a positive integer`);
  }
  return {
    self,
    store,
    diesTogether,
    onWarning,
    onLinkWarning: options.onLinkWarning ?? onWarning,
    notifies,
    mustStay: options.mustStay ?? (() => false),
    strictOrder,
    ...numbers,
    dial: home => options.dial(home),
  };
}

/** Resolves when all entries and marks of the accept log are durable. */
export function settled({ engine }: Durability): Promise<void> {
  return new Promise(resolve => engine.accepts.settle(resolve));
}

/** Repeats a commit that the accept log has refused until there is room. */
export async function commitLater(durability: Durability, commit: () => boolean): Promise<void> {
  do await durability.room(commit);
  while (!commit());
}
