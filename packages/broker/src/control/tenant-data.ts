/**
 * Finds and deletes what one tenant has on this home. Nothing here remembers its progress: each call
 * searches afresh, so it can be repeated after any failure.
 */

import type { LastMessages } from '../last-messages/last-messages.ts';
import type { Message } from '../message/message.ts';
import { tenantRemoval } from '../message/tenant-removal.ts';
import type { Presence, PresenceContext } from '../presence/presence.ts';
import { clientOfRecord } from '../presence/presence-record.ts';
import { walkRecords } from '../presence/walk-records.ts';
import { delayedPrefix, finalTopic } from '../publishing/delayed-messages.ts';
import { deletedPrefix } from '../publishing/deletions.ts';
import type { LocalPublisher } from '../publishing/local-publisher.ts';
import { type DurablePublishContext, publishDurably } from '../publishing/publish-durably.ts';
import type { Session } from '../session/session.ts';
import type { PendingWill } from '../session/will.ts';
import { exactName, type NamedClient } from '../shares/qualified-name.ts';
import type { TenantTable } from '../tenants/tenant-table.ts';
import type { ClientControl } from './client-control.ts';

export interface TenantDataContext extends PresenceContext, DurablePublishContext {
  readonly tenants: TenantTable;
  readonly presence: Presence | null;
  readonly lastMessages: LastMessages;
}

/** What a removal of a tenant deletes on a home. */
export type TenantCounts = Record<
  | 'sessions'
  | 'queuedMessages'
  | 'wills'
  | 'retainedMessages'
  | 'delayedMessages'
  | 'presenceRecords',
  number
>;

/** Items that are visited before other work gets a turn. */
const itemsAtOnce = 256;
/** How long the search for presence records waits for a silent home. */
const silenceMs = 10_000;
/** No client identifier contains U+0000, so no session has this key. */
const unusedKey = '\0';

export class TenantData {
  readonly #context: TenantDataContext;
  readonly #clients: ClientControl;
  readonly #publisher: LocalPublisher;
  readonly #mountPoint: string;

  /** @param mountPoint ends with a slash */
  constructor(
    context: TenantDataContext,
    clients: ClientControl,
    publisher: LocalPublisher,
    mountPoint: string,
  ) {
    this.#context = context;
    this.#clients = clients;
    this.#publisher = publisher;
    this.#mountPoint = mountPoint;
  }

  async count(): Promise<TenantCounts> {
    const counts = { sessions: 0, queuedMessages: 0, wills: this.#heldWills().length };
    await this.#each(this.#context.sessions.values(), session => {
      if (this.#ownsWill(session.will)) counts.wills += 1;
      if (!this.#owns(session)) return;
      counts.sessions += 1;
      counts.queuedMessages += session.load;
    });
    return {
      ...counts,
      retainedMessages: await this.#eachMessage(this.#mountPoint),
      delayedMessages: await this.#eachMessage(delayedPrefix),
      presenceRecords: (await this.#presentClients()).length,
    };
  }

  /** Ends all that could still publish for the tenant: sessions, wills and delayed messages. */
  async endPublishers(): Promise<void> {
    const { sessions, durability, homes } = this.#context;
    for (const { client } of this.#heldWills()) durability!.heldWills.cancel(client);
    await this.#each(sessions.values(), session => {
      const { clientId, will } = session;
      if (homes?.serves(clientId) === false) return;
      const isOwn = this.#owns(session);
      if (isOwn || this.#ownsWill(will)) will?.discard();
      if (isOwn) this.#clients.endSession(exactName(session));
    });
    await this.#eachMessage(delayedPrefix, this.#unretain);
    await this.#settled();
  }

  /** Deletes retained and last messages, presence records and counters. All homes must have run {@link endPublishers}. */
  async removeMessages(): Promise<void> {
    const { presence, sessions, tenants, lastMessages, retained, clock } = this.#context;
    // This includes a backend without a mount point that has sent commands to the tenant.
    await this.#each(lastMessages.values(), entry => {
      const isOwn = entry.client.mountPoint === this.#mountPoint;
      if (isOwn || entry.slots.some(one => this.#ownsTopic(one.topic))) lastMessages.forget(entry);
    });
    await this.#eachMessage(this.#mountPoint, this.#unretain);
    await this.#each(retained.match(`${deletedPrefix}${this.#mountPoint}#`, clock), record => {
      if (record && this.#ownsTopic(record.topic.slice(deletedPrefix.length)))
        this.#unretain(record);
    });
    await this.#each(await this.#presentClients(), client => {
      if (!sessions.find(client.clientId, client.mountPoint ?? '')?.isConnected)
        presence!.forgetClient(client);
    });
    await this.#settled();
    tenants.remove(this.#mountPoint);
  }

  #owns(session: Session): boolean {
    const attributes = session.context.attributes.of(session);
    return this.#ownsClient(session.tenant?.mountPoint, name => attributes?.vouched(name));
  }

  /** Versions up to 0.6.0 stored no mount point, so a client without one goes by its attributes. */
  #ownsClient(mountPoint: string | undefined, attribute: (name: string) => unknown): boolean {
    if (mountPoint !== undefined) return mountPoint === this.#mountPoint;
    return this.#context.tenants.isMember(this.#mountPoint, attribute);
  }

  #ownsTopic(topic: string): boolean {
    return this.#context.tenants.mountPointOf(topic) === this.#mountPoint;
  }

  #ownsWill(pending: PendingWill | null): boolean {
    return pending !== null && this.#ownsTopic(pending.will.topic);
  }

  #heldWills(): PendingWill[] {
    return this.#context.durability?.heldWills.all.filter(will => this.#ownsWill(will)) ?? [];
  }

  /** This home's clients that have a presence record, and belong to the tenant. */
  async #presentClients(): Promise<NamedClient[]> {
    const found: NamedClient[] = [];
    if (this.#context.presence === null) return found;
    const isWhole = await walkRecords(
      this.#context,
      (_, record) => {
        if (record && this.#ownsClient(record.mountpoint, name => record.client_attrs?.[name]))
          found.push(clientOfRecord(record));
      },
      { timeoutMs: silenceMs },
    );
    if (!isWhole) throw new Error('a home has not sent its presence records in time');
    return found;
  }

  /** Visits the tenant's messages below a prefix of the retained store. @returns their number */
  async #eachMessage(prefix: string, visit?: (message: Message) => void): Promise<number> {
    const { retained, clock } = this.#context;
    let count = 0;
    await this.#each(retained.match(`${prefix}#`, clock), message => {
      if (message === null || !this.#ownsTopic(finalTopic(message))) return;
      count += 1;
      visit?.(message);
    });
    return count;
  }

  readonly #unretain = ({ topic }: Message): void => {
    this.#publisher.publish(tenantRemoval(topic, this.#mountPoint));
  };

  async #each<Item>(items: Iterable<Item>, visit: (item: Item) => void): Promise<void> {
    let seen = 0;
    for (const item of items) {
      visit(item);
      seen += 1;
      if (seen % itemsAtOnce === 0) await new Promise<void>(go => this.#context.clock.defer(go));
    }
  }

  /** Resolves when the changes so far are durable, and have reached the other homes. */
  async #settled(): Promise<void> {
    const { durability, homes } = this.#context;
    await durability?.redelivered;
    await publishDurably(this.#context, []);
    // The engine writes its tables in order, so this also waits for the records of sessions and wills.
    await durability?.engine.sessions.put(unusedKey, null);
    await homes?.forwarded('linked');
  }
}
