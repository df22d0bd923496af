/**
 * Remembers the devices of a tenant that had a steady connection, have lost it, and are not back.
 * A device is back when its identifier connects again. Some firmware makes up an identifier at each
 * start, so a new session also stands in for a missing device whose identifier has the same form.
 */

/** A connection is steady once its client has been active this long. A device that sleeps is awake for less. */
export const steadyMs = 20_000;
/** Losses of a small part of a fleet are forgotten after this long. */
const forgetMs = 600_000;
/** A device that has been missing for this long counts as retired. */
const retiredMs = 86_400_000;
/** The end of an identifier that may be made up: a long word, a hexadecimal number or a UUID. */
const madeUpEnd = /[\da-z]{20,}$|[\da-f]{4,}(-[\da-f]+)*$/i;

/** Whether so many clients are missing that their tenant has an outage: three or more, and a quarter of all. */
export function isOutage(missing: number, connections: number): boolean {
  return missing >= 3 && 3 * missing >= connections;
}

interface Loss {
  readonly clientId: string;
  readonly atMs: number;
  /** The identifier under which the device seems to be connected again. */
  standIn: string | undefined;
}

interface Losses {
  /** By client identifier, the oldest first. */
  readonly all: Map<string, Loss>;
  /** The losses without a stand-in, by the form of their identifier. */
  readonly byForm: Map<string, Set<Loss>>;
  readonly byStandIn: Map<string, Loss>;
}

export class MissingClients {
  /** The tenant's connections that are web pages, and no devices. */
  pages = 0;
  /** Null while no device is missing. */
  #losses: Losses | null = null;
  /** The most connections that the tenant had at a loss. It is the upper bound on the losses. */
  #connectionsMax = 0;

  /** @param isNew the device had no session */
  onConnect(clientId: string, isNew: boolean): void {
    if (this.#losses === null) return;
    const { all, byForm, byStandIn } = this.#losses;
    const isBack = all.has(clientId);
    this.forget(clientId);
    const [loss] = (isNew && !isBack && byForm.get(formOf(clientId)!)) || [];
    if (loss === undefined) return;
    this.#unlist(loss);
    loss.standIn = clientId;
    byStandIn.set(clientId, loss);
  }

  /** @param connections those of the tenant, including the lost one */
  onLost(clientId: string, connections: number, nowMs: number): void {
    this.count(connections, nowMs);
    this.forget(this.#losses?.byStandIn.get(clientId)?.clientId ?? clientId);
    this.#losses ??= { all: new Map(), byForm: new Map(), byStandIn: new Map() };
    const { all } = this.#losses;
    this.#connectionsMax = Math.max(this.#connectionsMax, connections);
    const loss = { clientId, atMs: nowMs, standIn: undefined };
    all.set(clientId, loss);
    this.#list(loss);
    if (all.size > this.#connectionsMax) this.forget(all.keys().next().value!);
  }

  /** Notes any other end of a connection. A stand-in that leaves was only a visitor. */
  onLeft(clientId: string): void {
    const loss = this.#losses?.byStandIn.get(clientId);
    if (loss === undefined) return;
    this.#unlist(loss);
    this.#list(loss);
  }

  /** Stops missing a device. */
  forget(clientId: string): void {
    const loss = this.#losses?.all.get(clientId);
    if (loss === undefined) return;
    this.#unlist(loss);
    this.#losses!.all.delete(clientId);
  }

  /** @param connections those of the tenant, including its pages */
  count(connections: number, nowMs: number): number {
    if (this.#losses === null) return 0;
    const { all, byStandIn } = this.#losses;
    for (const { clientId, atMs } of all.values()) {
      const isSmallPart = 3 * (all.size - byStandIn.size) < connections - this.pages;
      if (nowMs - atMs < (isSmallPart ? forgetMs : retiredMs)) break;
      this.forget(clientId);
    }
    if (all.size === 0) this.#losses = null;
    return all.size - byStandIn.size;
  }

  /** Offers a loss to the new sessions whose identifier has its form. */
  #list(loss: Loss): void {
    const [form, { byForm }] = [formOf(loss.clientId), this.#losses!];
    if (form !== undefined) byForm.set(form, (byForm.get(form) ?? new Set<Loss>()).add(loss));
  }

  /** Takes a loss from its stand-in, or from the losses of its form. */
  #unlist(loss: Loss): void {
    const [form, { byForm, byStandIn }] = [formOf(loss.clientId)!, this.#losses!];
    byStandIn.delete(loss.standIn!);
    loss.standIn = undefined;
    if (byForm.get(form)?.delete(loss) && byForm.get(form)!.size === 0) byForm.delete(form);
  }
}

/** An identifier without its made-up end; undefined if it has none. */
function formOf(clientId: string): string | undefined {
  const end = madeUpEnd.exec(clientId.slice(-64))?.[0];
  return end && clientId.slice(0, -end.length);
}
