/**
 * Lets a tenant's limits hold for all homes together. Once a second, each home tells the others what
 * its limited tenants use. No message ever waits for a report.
 */
import type { DatelessClock, Timer } from '@godwit/runtime';
import type { TenantReport } from './tenant.ts';
import type { TenantTable } from './tenant-table.ts';

/** A home's place in its mesh. */
export interface ReportingHome {
  readonly self: string;
  readonly map: { readonly homes: readonly string[] };
  serveOwn(service: string, answer: (body: Uint8Array, from: string) => Uint8Array): void;
  ask(home: string, service: string, body: Uint8Array): Promise<unknown>;
}

type Reports = ReadonlyMap<string, TenantReport>;

const service = '$tenants';
const intervalMs = 1000;
/** The reports of a home stop counting when it has been silent for this long. */
const silenceMs = 5000;
/** Small figures are not reported. All homes together leave out at most this fraction of a limit. */
const unreportedFraction = 0.1;

export class TenantReports {
  readonly #clock: DatelessClock;
  readonly #tenants: TenantTable;
  readonly #home: ReportingHome;
  /** The latest reports of each other home, by mount point. */
  readonly #heard = new Map<string, { readonly atMs: number; readonly reports: Reports }>();
  /** The last report had a tenant, so the next one is sent even if it is empty. */
  #hasReported = false;
  #timer: Timer | null = null;
  #isStopped = false;

  constructor(clock: DatelessClock, tenants: TenantTable, home: ReportingHome) {
    this.#clock = clock;
    this.#tenants = tenants;
    this.#home = home;
    home.serveOwn(service, (body, from) => {
      this.#replace(from, new Map(JSON.parse(new TextDecoder().decode(body))));
      return new Uint8Array(0);
    });
  }

  /** Begins to report, unless it does so already. */
  start(): void {
    if (this.#timer !== null || this.#isStopped) return;
    const sinceMs = this.#clock.monotonicMs();
    this.#timer = this.#clock.after(intervalMs, () => {
      const nowMs = this.#clock.monotonicMs();
      this.#timer = null;
      this.start();
      for (const [home, { atMs }] of this.#heard) {
        if (nowMs - atMs >= silenceMs) this.#replace(home, new Map());
      }
      this.#send(nowMs - sinceMs, nowMs);
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #send(elapsedMs: number, nowMs: number): void {
    const others = this.#home.map.homes.filter(home => home !== this.#home.self);
    if (others.length === 0) return;
    const rows: [string, TenantReport][] = [];
    for (const tenant of this.#tenants.values()) {
      const report = tenant.takeReport(unreportedFraction / others.length, elapsedMs, nowMs);
      if (report !== null) rows.push([tenant.mountPoint, report]);
    }
    if (rows.length === 0 && !this.#hasReported) return;
    this.#hasReported = rows.length > 0;
    const body = Buffer.from(JSON.stringify(rows));
    // A home that is down gets a later report, and a home of an older version has no use for any.
    for (const home of others) this.#home.ask(home, service, body).catch(() => {});
  }

  #replace(home: string, reports: Reports): void {
    const atMs = this.#clock.monotonicMs();
    const earlier = this.#heard.get(home)?.reports.keys() ?? [];
    if (reports.size === 0) this.#heard.delete(home);
    else this.#heard.set(home, { atMs, reports });
    const all = Array.from(this.#heard.values(), one => one.reports);
    for (const mountPoint of new Set([...earlier, ...reports.keys()])) {
      const own = all.flatMap(one => one.get(mountPoint) ?? []);
      const tenant = reports.has(mountPoint)
        ? this.#tenants.of(mountPoint)
        : this.#tenants.get(mountPoint);
      tenant?.shareWith(own, atMs);
    }
  }
}
