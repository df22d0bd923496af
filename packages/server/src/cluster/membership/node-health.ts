/** The measurements in a node's report from which the cluster finds a sick machine. */
import { z } from 'zod';

/** How a thread has kept up in its last ten seconds of running. */
export interface ThreadPace {
  /** Timers were late again and again. */
  readonly isLate: boolean;
  /** Nearly all timers were on time. */
  readonly isPunctual: boolean;
  /** The thread's own work has kept it from its timers for seconds. */
  readonly wasBusy: boolean;
  /** CPU time in each second. */
  readonly cpuMs: number;
}

export interface NodeHealth {
  /** The name of the log server on the node's machine; absent if there is none. */
  readonly server?: string | undefined;
  /** The node cannot connect to the log server on its own machine. */
  readonly isServerDown: boolean;
  /** The times of the last syncs of the node's disk, shortest first. */
  readonly syncsMs: readonly number[];
  readonly diskError?: string | undefined;
  /** The bytes that the machine can still store; absent if unknown. */
  readonly roomBytes?: number | undefined;
  /** How well the main thread keeps up with its timers. A late home or door thread takes its place. */
  readonly pace: ThreadPace;
  /** The name of a door thread that has been silent for seconds. */
  readonly hungThread?: string | undefined;
  /** The nodes that run a home to which this node cannot link. */
  readonly unlinked: readonly string[];
  /** The nodes whose log servers often answer this node late, or not at all. */
  readonly lagging: readonly string[];
  /** The bytes that the machine sends and receives in a second. It is measured only while a node lags. */
  readonly trafficBytes?: number | undefined;
  /** The nodes that are away for the second time in a short while, or have just been. */
  readonly unsteady: readonly string[];
}

/** What the main thread knows of the node's door threads. */
export interface DoorHealth extends Pick<NodeHealth, 'hungThread'> {
  readonly latePace: ThreadPace | undefined;
}

export const healthSchema: z.ZodType<NodeHealth> = z.object({
  server: z.string().optional(),
  isServerDown: z.boolean(),
  syncsMs: z.array(z.number()),
  diskError: z.string().optional(),
  roomBytes: z.number().optional(),
  pace: z.object({
    isLate: z.boolean(),
    isPunctual: z.boolean(),
    wasBusy: z.boolean(),
    cpuMs: z.number(),
  }),
  hungThread: z.string().optional(),
  unlinked: z.array(z.string()),
  lagging: z.array(z.string()),
  trafficBytes: z.number().optional(),
  unsteady: z.array(z.string()),
});
