/**
 * Creates, restores and removes the readers of a broker. Each is on record as a session named
 * `$KIND/NAME`, but is kept out of the session table, so nothing that deals with clients meets it.
 * Filters and bounds are not stored: the broker's options name them at each start.
 */

import { parseTopicFilter } from '@godwit/protocol';
import { Serializer } from '@godwit/runtime';
import { EngineError, type Stream } from '@godwit/storage';
import type { Durability } from '../durable/durability.ts';
import { durableOf } from '../durable/durable-session.ts';
import { createInternalRecord, removeInternalRecord } from '../durable/internal-records.ts';
import { storedMessageBytes } from '../durable/room/queue-quotas.ts';
import { backlogName, readerKey, readerOwner } from '../format/session-record.ts';
import type { MemoryBudget } from '../load/memory-budget.ts';
import type { QueueGate } from '../routing/queue-gate.ts';
import type { Router } from '../routing/router.ts';
import { Subscription } from '../routing/subscription.ts';
import type { Session } from '../session/session.ts';
import type { SessionTable } from '../session/session-table.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import { ChunkCache } from './chunk-cache.ts';
import { noRoomFor } from './no-room.ts';
import { QueueReader, type QueueReaderParts, type ReaderShare } from './queue-reader.ts';
import type { Reader, ReaderOptions, Readers } from './reader.ts';

interface ReaderContext {
  readonly clock: SteadyClock;
  readonly sessions: SessionTable;
  readonly router: Router;
  readonly memory: MemoryBudget;
  readonly queueGate: QueueGate;
  readonly deletions: QueueReaderParts['deletions'];
  readonly durability: Durability | null;
}

/** `flow` stands for all readers of `Broker.readers`. `dead` has the dead letters of a work queue. */
export type ReaderKind = 'flow' | 'stream' | 'queue' | 'dead';

export const readerNameForm: RegExp = /^[a-z][a-z0-9_-]{0,31}$/;

const mib = 1024 * 1024;
const defaultBytesMax = 1024 * mib;
/** Upper bound on the cached chunks of all streams and work queues. */
const cachedBytesMax = 32 * mib;
const backlogFileBytes = 16 * mib;
const asPublished = { qos: 1, noLocal: false, retainAsPublished: true, identifier: 0 } as const;

interface Row {
  /** The reader's bound follows the number of readers that share the disk. */
  hasDiskShare?: boolean;
  readonly session: Session;
  readonly reader: QueueReader;
  subscriptions: readonly Subscription[];
}

export class ReaderTable implements Readers {
  readonly #context: ReaderContext;
  readonly #initial: Readonly<Record<string, ReaderOptions>>;
  /** By `KIND/NAME`. */
  readonly #rows = new Map<string, Row>();
  readonly #cache = new ChunkCache(cachedBytesMax);
  readonly #share: ReaderShare;
  /** Runs the changes one at a time; null until the stored readers are restored. */
  #changes: Serializer | null = null;

  /** @throws RangeError for a bad name or option */
  constructor(context: ReaderContext, initial: Readonly<Record<string, ReaderOptions>>) {
    this.#context = context;
    this.#initial = initial;
    this.#share = shareAmong(1, context.memory);
    context.memory.addCache(bytesMax => this.#cache.fit(bytesMax));
    context.memory.addBuffer('backlogs', () =>
      this.#rows
        .values()
        .reduce(
          (sum, { reader }) => sum + reader.heldCount * storedMessageBytes + reader.unstoredBytes,
          0,
        ),
    );
    for (const [name, options] of Object.entries(initial)) this.#check(name, options);
    context.durability?.engine.onHealth(health => {
      for (const { reader } of this.#rows.values()) reader.onHealth();
      if (health === 'failed') this.close();
      if (health === 'full') context.clock.defer(() => this.#giveWay());
    });
  }

  get names(): readonly string[] {
    return this.namesOf('flow');
  }

  namesOf(kind: ReaderKind): string[] {
    const keys = Array.from(this.#rows.keys(), key => key.split('/'));
    return keys.filter(([first]) => first === kind).map(([, name]) => name);
  }

  get(name: string, kind: ReaderKind = 'flow'): QueueReader {
    const row = this.#rows.get(`${kind}/${name}`);
    if (row === undefined) throw new RangeError(`there is no reader ${JSON.stringify(name)}`);
    return row.reader;
  }

  /** Runs after recovery and before the first will or client, so that no reader misses a message. */
  async restore(): Promise<void> {
    const { sessions } = this.#context;
    for (const session of sessions.values()) {
      if (session.owner !== readerOwner) continue;
      const key = readerKey(session.clientId);
      sessions.reserve(session);
      this.#add(key, session, await this.#backlogOf(key));
    }
    this.#changes = new Serializer();
    for (const [name, options] of Object.entries(this.#initial)) await this.set(name, options);
  }

  set(name: string, options: ReaderOptions): Promise<Reader> {
    return this.open('flow', name, options);
  }

  /** Like {@link set}, for a reader of any kind. */
  async open(kind: ReaderKind, name: string, options: ReaderOptions): Promise<QueueReader> {
    this.#check(name, options);
    const { filters, part, bytesMax } = options;
    const { whenFull = kind === 'flow' ? 'drop-newest' : 'drop-oldest' } = options;
    return await this.#inTurn(async () => {
      const row = this.#rows.get(`${kind}/${name}`) ?? (await this.#create(kind, name));
      row.hasDiskShare = bytesMax === undefined && whenFull === 'drop-newest' && part === undefined;
      row.reader.setBounds({ bytesMax: bytesMax ?? defaultBytesMax, whenFull });
      this.#shareDisk();
      this.#subscribe(row, filters, part);
      return row.reader;
    });
  }

  remove(name: string): Promise<boolean> {
    return this.delete('flow', name);
  }

  /** Like {@link remove}, for a reader of any kind. */
  delete(kind: ReaderKind, name: string): Promise<boolean> {
    const key = `${kind}/${name}`;
    return this.#inTurn(async () => {
      const row = this.#rows.get(key);
      if (row === undefined) return false;
      this.#subscribe(row, []);
      await row.reader.discard();
      removeInternalRecord(this.#context, row.session);
      this.#rows.delete(key);
      Object.assign(this.#share, shareAmong(this.#rows.size, this.#context.memory));
      return true;
    });
  }

  close(): void {
    for (const { reader } of this.#rows.values()) reader.close();
  }

  /** Leaves a full accept log to the sessions. */
  #giveWay(): void {
    for (const { reader } of this.#rows.values()) reader.spillIfNeeded();
  }

  #inTurn<T>(change: () => Promise<T>): Promise<T> {
    if (this.#changes === null) {
      return Promise.reject(new EngineError('closed', 'readers need a broker that has started'));
    }
    return this.#changes.run(change);
  }

  async #create(kind: ReaderKind, name: string): Promise<Row> {
    const { sessions, clock } = this.#context;
    const key = `${kind}/${name}`;
    const stream = await this.#backlogOf(key);
    // The time tells a stream or queue from an earlier one of the same name.
    const base = kind === 'flow' ? `$${key}` : `$${key}/${clock.calendarMs()}`;
    // A client that already has the identifier keeps its session, and does not block the reader.
    let clientId = base;
    for (let suffix = 2; sessions.get(clientId) !== undefined; suffix += 1) {
      clientId = `${base}/${suffix}`;
    }
    const record = await createInternalRecord(this.#context, readerOwner, clientId);
    if (record !== null) return this.#add(key, record.session, stream);
    throw noRoomFor(kind, name);
  }

  #backlogOf(key: string): Promise<Stream> {
    return this.#context.durability!.engine.streams!.open(backlogName(key), backlogFileBytes);
  }

  #add(key: string, session: Session, stream: Stream): Row {
    const { clock, durability } = this.#context;
    // A flow reads in order, so it needs only the chunk that it read last.
    const cache = key.startsWith('flow/') ? new ChunkCache(0) : this.#cache;
    const parts = { clock, durability: durability!, durable: durableOf(session)!, stream, cache };
    const { queueGate } = this.#context;
    const reader = new QueueReader({
      ...parts,
      queueGate,
      deletions: this.#context.deletions,
      clientId: session.clientId,
      share: this.#share,
    });
    if (key.startsWith('flow/')) reader.readerName = key.slice('flow/'.length);
    const row = { session, reader, subscriptions: [] };
    this.#rows.set(key, row);
    Object.assign(this.#share, shareAmong(this.#rows.size, this.#context.memory));
    return row;
  }

  /** Divides half as much room as the accept log has among the readers without a bound of their own. */
  #shareDisk(): void {
    const { accepts, durability } = this.#context.durability!.engine;
    const capacityBytes = accepts.usage?.capacityBytes ?? Infinity;
    // The room of log servers or of a database is not known.
    if (durability !== 'disk' || capacityBytes === Infinity) return;
    const sharing = [...this.#rows.values().filter(({ hasDiskShare }) => hasDiskShare)];
    const bytesMax = Math.max(defaultBytesMax, Math.floor(capacityBytes / 2 / sharing.length));
    for (const { reader } of sharing) reader.setBounds({ bytesMax, whenFull: 'drop-newest' });
  }

  #subscribe(row: Row, filters: readonly string[], part?: ReaderOptions['part']): void {
    const { router, queueGate } = this.#context;
    for (const subscription of row.subscriptions) router.remove(subscription);
    row.reader.filters = filters;
    row.reader.part = part;
    row.subscriptions = [...new Set(filters)].map(
      filter => new Subscription(row.reader, filter, asPublished, null),
    );
    for (const subscription of row.subscriptions) router.add(subscription);
    queueGate.hasRefusingReader = this.#rows
      .values()
      .some(({ reader }) => reader.bounds.whenFull === 'refuse');
  }

  #check(name: string, options: ReaderOptions): void {
    const { filters, part, bytesMax = 1, whenFull = 'refuse' } = options;
    const fail = (text: string): never => {
      throw new RangeError(`reader ${JSON.stringify(name)}: ${text}`);
    };
    if (this.#context.durability?.engine.streams === undefined) {
      fail('readers need a storage engine that has streams');
    }
    if (!readerNameForm.test(name)) fail('the name must match [a-z][a-z0-9_-]{0,31}');
    const bad = filters.find(filter => parseTopicFilter(filter)?.share !== null);
    if (bad !== undefined) fail(`${JSON.stringify(bad)} is shared or is not a topic filter`);
    if (part !== undefined && filters.length > 1)
      fail('a reader with parts has at most one filter');
    if (!(bytesMax >= 1)) fail(`bytesMax is ${bytesMax}; expected 1 or more`);
    if (!['drop-newest', 'drop-oldest', 'refuse'].includes(whenFull)) {
      fail(
        `whenFull is ${JSON.stringify(whenFull)}; expected "drop-newest", "drop-oldest" or "refuse"`,
      );
    }
  }
}

/** Up to four readers get a full share each; more readers divide those four shares. */
function shareAmong(readers: number, { bufferBytesMax, unwritten }: MemoryBudget): ReaderShare {
  const part = Math.min(1, 4 / readers);
  return {
    heldMessagesMax: Math.min(100_000, bufferBytesMax / 8 / storedMessageBytes) * part,
    heldBytesMax: 32 * mib * part,
    // A reader misses QoS 0 messages before their publishers would have to wait for the disk.
    unsyncedBytesMax: Math.min(64 * mib * part, unwritten.bytesMax / (readers + 1)),
  };
}
