/**
 * The parts of a process that need no broker: its log, its listeners, and the reloading of their
 * files. A single server has its own; a cluster node keeps one while servers come and go.
 */
import type { Clock } from '@godwit/runtime';
import { type ConnectionTarget, Listeners } from './listeners.ts';
import type { Log } from './log/log.ts';
import { Rereads } from './rereads.ts';
import { ServerMetrics } from './server-metrics.ts';

/** The target of a front end that opens no listeners. */
const nobody: ConnectionTarget = { entrance: () => stream => stream.destroy() };

export class FrontEnd {
  readonly log: Log;
  readonly metrics: ServerMetrics = new ServerMetrics();
  /** Problems that an operator has to fix, keyed by their source. */
  readonly faults: Map<string, string> = new Map();
  readonly rereads: Rereads;
  readonly listeners: Listeners;

  constructor(log: Log, clock: Clock, target: ConnectionTarget = nobody) {
    this.log = log;
    this.rereads = new Rereads(log, clock);
    const { metrics, faults, rereads } = this;
    this.listeners = new Listeners({ target, log, metrics, faults, rereads });
  }
}
