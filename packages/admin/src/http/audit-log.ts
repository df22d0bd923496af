/**
 * Records who did what through the admin listener, and the outcome. Entries go to the log, and the
 * most recent ones are also kept in memory.
 */
import type { AdminSystem } from '../admin-system.ts';

const entriesMax = 1_000;

export interface AuditEntry {
  /** The time, such as `2026-01-31T12:00:00.000Z`. */
  readonly time: string;
  /** The token's or user's name, or the address of a caller that needs no credentials. */
  readonly who: string;
  readonly address: string;
  readonly method: string;
  readonly path: string;
  /** The HTTP status of the response. */
  readonly status: number;
  /** The subject of the request. Never contains a secret. */
  readonly details: Readonly<Record<string, unknown>>;
}

export class AuditLog {
  readonly #system: AdminSystem;
  /** The oldest first. */
  readonly #entries: AuditEntry[];

  constructor(system: AdminSystem) {
    this.#system = system;
    this.#entries = [];
  }

  add(entry: Omit<AuditEntry, 'time'>): void {
    const time = new Date(this.#system.clock.wallMs()).toISOString();
    const { details, ...fields } = entry;
    this.#system.audit('admin', { ...fields, ...details });
    this.#entries.push({ time, ...entry });
    if (this.#entries.length > entriesMax) this.#entries.shift();
  }

  /** The newest first. */
  *entries(): Generator<AuditEntry, void, undefined> {
    for (let at = this.#entries.length - 1; at >= 0; at -= 1) yield this.#entries[at];
  }
}
