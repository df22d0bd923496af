/** The types that the admin application shares with its routes. */
import type { HttpBindings } from '@hono/node-server';
import type { Context, Hono } from 'hono';
import type { AdminSystem } from '../admin-system.ts';
import type { Alarm } from '../alarms/alarm.ts';
import type { ProcessWatch } from '../metrics/process-watch.ts';
import type { ChartHistory } from '../stats/chart-history.ts';
import type { Stats } from '../stats/stats.ts';
import type { Access } from './access.ts';
import type { AuditLog } from './audit-log.ts';
import type { EventStreams } from './events.ts';
import type { Pager } from './pager.ts';

export type AdminApp = Hono<{ Bindings: HttpBindings }>;

export type Call = Context<{ Bindings: HttpBindings }>;

export interface AppParts {
  readonly system: AdminSystem;
  readonly access: Access;
  readonly auditLog: AuditLog;
  readonly events: EventStreams;
  readonly pager: Pager;
  readonly process: ProcessWatch;
  readonly stats: Stats;
  readonly view: { alarms(): readonly Alarm[]; readonly charts: ChartHistory };
  /** Folder of the dashboard; undefined for none. */
  readonly pages: string | undefined;
}
