/** Stores the sessions and retained messages of shares that are moving to this home. */

import { Accepted } from '../../durable/acceptor.ts';
import type { Durability } from '../../durable/durability.ts';
import { durableOf } from '../../durable/durable-session.ts';
import { clientOf } from '../../durable/recovery.ts';
import type { EntryView } from '../../format/entry-view.ts';
import { readWill } from '../../format/will-record.ts';
import type { Message } from '../../message/message.ts';
import { Subscription } from '../../routing/subscription.ts';
import { retainedWalk } from '../../session/retained-feed.ts';
import { neverExpires, type Session } from '../../session/session.ts';
import { restoreAttributes } from '../../session/stored-attributes.ts';
import { PendingWill } from '../../session/will.ts';
import { type ShareMove, shareOf } from '../../shares/share-map.ts';
import { type MeshContext, settled } from '../peers/mesh-context.ts';
import { targetOf, viewOf } from '../wire/carried-entry.ts';
import { demand } from '../wire/frames.ts';
import type { MovedBatch, MovedMessage, MovedSession } from './share-export.ts';

const anyOptions = { qos: 0, noLocal: false, retainAsPublished: false, identifier: 0 } as const;

export class ShareImport {
  /** The retained topics that have arrived. */
  readonly topics: Set<string> = new Set();
  readonly #context: MeshContext;
  readonly #durability: Durability;
  readonly #shares: ReadonlySet<number>;
  readonly #publishWill: (will: PendingWill) => void;
  /** The sessions that have arrived, each with the topics of its queued retained messages. */
  readonly #sessions = new Map<Session, Set<string>>();
  /** The subscriptions that are still owed retained messages, with the topics that they have had. */
  readonly #feeds = new Map<Subscription<Session>, readonly string[]>();

  constructor(context: MeshContext, move: ShareMove, publishWill: (will: PendingWill) => void) {
    this.#context = context;
    this.#durability = context.durability!;
    this.#shares = new Set(move.shares);
    this.#publishWill = publishWill;
  }

  sessions(): Session[] {
    return [...this.#sessions.keys()];
  }

  /**
   * Resolves when the batch is durable. Rejects if there is no room.
   * @param leadMs this home's steady time minus the sender's
   */
  async add({ items }: MovedBatch, blocks: readonly Uint8Array[], leadMs: number): Promise<void> {
    const writes = items.map(async (item, i) => {
      if (item.kind === 'session') await this.#addState(item, blocks[i]);
      else if (item.kind === 'retained')
        await this.#addRetained(viewOf(blocks[i], leadMs).readRetained());
      else this.#addMessage(item, viewOf(blocks[i], leadMs));
    });
    await Promise.all([...writes, settled(this.#durability)]);
  }

  /** Continues the interrupted feeds of retained messages, now that the shares are this home's. */
  activate(): void {
    for (const [subscription, fedTopics] of this.#feeds) {
      const { receiver: session, filter } = subscription;
      const queued = this.#sessions.get(session)!;
      const skipped = fedTopics.length === 0 ? queued : new Set([...queued, ...fedTopics]);
      session.sendRetained(subscription, retainedWalk(session, filter), skipped);
    }
  }

  #session(clientId: string): Session {
    const { sessions } = this.#context;
    demand(this.#shares.has(shareOf(clientId)), 'client identifier');
    if (sessions.reserved.has(clientId))
      throw new Error(`a reader here has the identifier ${clientId}`);
    let session = sessions.get(clientId);
    if (session === undefined) {
      session = sessions.create(clientId, neverExpires);
      this.#durability.begin(session);
      this.#sessions.set(session, new Set());
    }
    return session;
  }

  #addRetained(message: Message): Promise<void> {
    const { topic } = message;
    demand(this.#shares.has(shareOf(topic)), 'topic');
    this.topics.add(topic);
    requireRoom(this.#context.retained.force(message.copy(), message.retainedAtSeconds));
    return this.#durability.writeRetained(topic, message);
  }

  /** A message keeps its number, and with it the packet identifier that its client may know. */
  #addMessage({ clientId, others = [] }: MovedMessage, entry: EntryView): void {
    const { message } = entry;
    const { acceptor } = this.#durability;
    const sessions = [clientId, ...others].map(id => this.#session(id));
    demand(sessions.length === entry.targetCount, 'number of receivers');
    acceptor.begin(message);
    for (const session of sessions) {
      const { number, qos, retain, identifiers, share } = targetOf(entry);
      const durable = durableOf(session)!;
      durable.queue.nextNumber = number;
      durable.store(message, qos, retain, identifiers, share);
      if (retain) this.#sessions.get(session)!.add(message.topic);
      entry.nextTarget();
    }
    requireRoom(acceptor.commit(message) === Accepted.offered);
  }

  async #addState(moved: MovedSession, will: Uint8Array): Promise<void> {
    const { sessions } = this.#context;
    const { records } = this.#durability;
    const session = this.#session(moved.clientId);
    const durable = durableOf(session)!;
    session.expirySeconds = moved.expirySeconds;
    sessions.give(session, moved.owner);
    sessions.waitForExpiry(session, Math.max(1, moved.leftMs));
    restoreAttributes(sessions, session, moved.attributes);
    durable.restore(moved.mark, moved.lastNumber, []);
    session.restoreRetainedOrder();
    durable.progressed();
    const writes = [records.putSession(session)];
    for (const { filter, fedTopics, feed, isSuspended, ...options } of moved.subscriptions) {
      const subscription = session.subscribe(filter, options, isSuspended);
      if (feed !== undefined) session.context.feeds!.restore(session, subscription, feed);
      if (fedTopics !== null) {
        this.#feeds.set(subscription, fedTopics);
        records.oweFeed(subscription, 0);
      }
      writes.push(records.putSubscription(subscription).then(requireRoom));
    }
    for (const filter of moved.withdrawn) {
      // Older nodes also list the suspended subscriptions here.
      if (session.subscriptions.get(filter) !== undefined) continue;
      session.withdraw(filter);
      writes.push(
        records.withdrawSubscription(new Subscription(session, filter, anyOptions, null)),
      );
    }
    await Promise.all(writes);
    requireRoom(durable.isRecorded && !durable.isOver);
    // The will comes last: after a crash, a will without its session would be published.
    if (will.length > 0) await this.#addWill(session, new Uint8Array(will), moved.willLeftMs);
  }

  async #addWill(session: Session, bytes: Uint8Array, leftMs: number): Promise<void> {
    const record = readWill(bytes);
    const pending = new PendingWill(
      session,
      record.will,
      clientOf(record, session),
      this.#publishWill,
    );
    pending.storedAccount = record.origin!.account;
    session.will = pending;
    if (leftMs > 0) pending.publishIn(leftMs);
    else pending.record(0);
    requireRoom(await this.#durability.wills.saved(pending.id));
  }
}

function requireRoom(hasRoom: boolean): void {
  if (!hasRoom) throw new Error('the next home has no space for the shares');
}
