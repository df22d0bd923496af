/**
 * The ends of queues in memory that continue on the disk. Their entries lie in the accept log, but
 * promise nothing beyond this run, like the sessions that they belong to.
 *
 * - An entry's target names no session, so recovery, backups and exports drop it.
 * - The entries bypass the acceptor. No acknowledgement waits for their sync.
 * - All overflows share a pool of memory and a pool of disk space, apart from those of stored queues.
 * - Queues that get a message on equal terms hold one entry.
 *
 * See docs/adr/0077-overflow.md.
 */
import type { AcceptLog } from '@godwit/storage';
import { ITEM_BYTES } from '@godwit/storage/adapter';
import { brokerMark } from '../../format/broker-mark.ts';
import { EntryView } from '../../format/entry-view.ts';
import { EntryWriter } from '../../format/entry-writer.ts';
import type { MemoryBudget } from '../../load/memory-budget.ts';
import { quotaOf } from '../../load/quota.ts';
import type { Message } from '../../message/message.ts';
import { releaseSoon } from '../../message/release-soon.ts';
import type { OtherHomes } from '../../routing/other-homes.ts';
import type { QueueGate } from '../../routing/queue-gate.ts';
import type { Router } from '../../routing/router.ts';
import { Delivery } from '../../session/delivery.ts';
import type { OverflowStorage, QueueOverflow, QueueOwner } from '../../session/session-queue.ts';
import type { Tenant } from '../../tenants/tenant.ts';
import type { SteadyClock } from '../../time/steady-clock.ts';
import { DeliveryList } from '../delivery-list.ts';
import { DeliveryRows, rowBytes } from '../delivery-rows.ts';
import { someStored } from '../search-stored.ts';
import { isSharedPlace, placeOf } from '../stored-delivery.ts';
import { storedMessageBytes } from './queue-quotas.ts';

export interface OverflowContext {
  readonly clock: SteadyClock;
  readonly memory: MemoryBudget;
  readonly router: Router;
  readonly homes: OtherHomes | null;
  readonly queueGate: QueueGate;
}

/** A log that can have overflows. */
type SharingLog = AcceptLog & Required<Pick<AcceptLog, 'hold' | 'usage'>>;

/**
 * The overflows may use this fraction of the log's room that stored queues have left. Long queues
 * take at most three quarters of a pool, so long stored queues and long overflows fit side by side.
 */
const diskFraction = 1 / 3;
/** The rows of the overflows may use this fraction of the memory budget's pool. */
const memoryFraction = 1 / 8;
/** The usual bytes of a message in the log, beside the message's own size. */
const entryOverheadBytes = ITEM_BYTES + 32;
/** The entries are synced in steps of this many bytes, so that publishers cannot outrun the disk. */
const syncStepBytes = 1024 * 1024;
/** Upper bound on the different terms of one message for which entries are shared. */
const termsMax = 8;
/** Upper bound on the work of ended overflows in one turn: rows released, or messages passed on. */
const releasedAtOnce = 4096;
const passedAtOnce = 64;

/** All overflows share this view, because entries are read one at a time. */
const view = new EntryView();

export class Overflows implements OverflowStorage {
  readonly rows: DeliveryRows = new DeliveryRows();
  readonly log: SharingLog;
  /** The overflows that have messages, without those of ended queues. */
  count = 0;
  /** The entries that overflows hold, and their bytes in the log. A shared entry counts once. */
  entries = 0;
  bytes = 0;
  /** Resolves when the overflows that have been closed so far are empty. */
  emptied: Promise<void> = Promise.resolve();
  readonly #context: OverflowContext;
  readonly #isFull: () => boolean;
  readonly #writer = new EntryWriter();
  /** The entries of the newest message. */
  #newest: { readonly delivery: Delivery; readonly at: number }[] = [];
  #unsyncedBytes = 0;

  private constructor(log: SharingLog, context: OverflowContext, isFull: () => boolean) {
    this.log = log;
    this.#context = context;
    this.#isFull = isFull;
  }

  /** @returns null if the log does not report its room, or cannot share an entry */
  static of(log: AcceptLog, context: OverflowContext, isFull: () => boolean): Overflows | null {
    return log.hold && log.usage ? new Overflows(log as SharingLog, context, isFull) : null;
  }

  /** Estimated memory of all overflows. */
  get memoryBytes(): number {
    const { length, spareBytes } = this.rows;
    return length * rowBytes + spareBytes + this.entries * (storedMessageBytes - rowBytes);
  }

  open(): QueueOverflow {
    return new Overflow(this, this.#context.memory);
  }

  hasRoomFor(size: number): boolean {
    return (
      this.bytes + size + entryOverheadBytes <= this.#diskPoolBytes &&
      this.memoryBytes < this.#memoryPoolBytes &&
      !this.#isFull()
    );
  }

  messagesMax(overflow: QueueOverflow | null): number {
    const others = this.memoryBytes - (overflow?.length ?? 0) * storedMessageBytes;
    return Math.floor(quotaOf(this.#memoryPoolBytes, others, this.count) / storedMessageBytes);
  }

  bytesMax(overflow: QueueOverflow | null): number {
    const overheadBytes = (overflow?.length ?? 0) * entryOverheadBytes;
    const others = this.bytes - (overflow?.bytes ?? 0) - overheadBytes;
    const quota = quotaOf(this.#diskPoolBytes, others, this.count);
    return Math.max(0, Math.floor(quota - overheadBytes));
  }

  /** Writes an entry for a delivery, or holds an equal one. @returns its position; 0 for a refusal */
  hold(delivery: Delivery): number {
    const { message, qos, retain, identifiers, groupFilter: share } = delivery;
    const { homes, queueGate } = this.#context;
    // Another home's copy protects a job only in memory, so it comes here only if it would be lost.
    if (share !== null && !queueGate.isForced && homes?.isCopyOpen(message)) return 0;
    if (this.#newest[0]?.delivery.message !== message) this.release();
    const equal = this.#newest.find(one => haveSameTerms(one.delivery, delivery));
    if (equal !== undefined && this.log.hold(equal.at)) return equal.at;
    const target = { session: brokerMark, number: 0, qos, retain, identifiers, share };
    const size = this.#writer.write(message, [target], 1, false, 0, 0);
    releaseSoon(this, size);
    const at = this.#countChange(() => this.log.offer(this.#writer.bytes, 0, size, 1, true, true));
    if (at === 0) return 0;
    if (this.#newest.length < termsMax) this.#newest.unshift({ delivery, at });
    this.#sync(size);
    return at;
  }

  /** Removes one holder of an entry. */
  drop(at: number): void {
    this.#countChange(() => this.log.release(at));
  }

  /** Drops the references to the last message, so that its memory can be freed. */
  release(): void {
    this.#newest = [];
    this.#writer.release();
  }

  /** Releases the rows of an ended queue in steps. The messages of groups go to other members. */
  empty(rows: DeliveryList): void {
    const { unwritten } = this.#context.memory;
    this.emptied = this.emptied.then(async () => {
      while (rows.length > 0) {
        // A job that is passed on may be written again.
        if (unwritten.isDiskBehind) await unwritten.room();
        await new Promise<void>(next => this.#context.clock.defer(next));
        await this.#emptyStep(rows);
      }
    });
  }

  async #emptyStep(rows: DeliveryList): Promise<void> {
    const { clock, router } = this.#context;
    for (let work = 0; work < releasedAtOnce && rows.length > 0; work += 1) {
      if (isSharedPlace(rows.place)) {
        // The engine reports a failed read, and the broker stops.
        const bytes = await Promise.resolve(this.log.read(rows.at)).catch(() => null);
        const job = bytes && deliveryOf(bytes);
        if (job) router.redeliver(job.message, job.groupFilter!, null, clock.steadyMs());
        work += releasedAtOnce / passedAtOnce;
      }
      this.drop(rows.at);
      rows.shift();
    }
  }

  get #diskPoolBytes(): number {
    const { capacityBytes, entries, entryBytes, otherLogsBytes = 0 } = this.log.usage;
    const storedBytes = entryBytes + entries * ITEM_BYTES + otherLogsBytes - this.bytes;
    return (capacityBytes - storedBytes) * diskFraction;
  }

  get #memoryPoolBytes(): number {
    return this.#context.memory.basePoolBytes * memoryFraction;
  }

  /** Only the log knows whether a release frees an entry, so its usage tells the overflows' own. */
  #countChange<Result>(change: () => Result): Result {
    const { usage } = this.log;
    const [entries, entryBytes] = [usage.entries, usage.entryBytes];
    const result = change();
    this.entries += usage.entries - entries;
    this.bytes += usage.entryBytes - entryBytes + (usage.entries - entries) * ITEM_BYTES;
    return result;
  }

  /** A publisher pauses if its own messages raise the unwritten bytes above their bound. */
  #sync(size: number): void {
    const { unwritten } = this.#context.memory;
    const bytes = this.#unsyncedBytes + size;
    const isDue = bytes >= syncStepBytes || unwritten.isDiskBehind;
    this.#unsyncedBytes = isDue ? 0 : bytes;
    if (!isDue) return;
    unwritten.bytes += bytes;
    this.log.settle(() => unwritten.written(bytes));
  }
}

class Overflow implements QueueOverflow {
  sharedLength = 0;
  readonly #all: Overflows;
  readonly #memory: MemoryBudget;
  readonly #rows: DeliveryList;
  /** The read of the oldest message, with its bytes once they have come; null if none has begun. */
  #read: { bytes: Uint8Array | null } | null = null;

  constructor(all: Overflows, memory: MemoryBudget) {
    this.#all = all;
    this.#memory = memory;
    this.#rows = new DeliveryList(all.rows);
  }

  get length(): number {
    return this.#rows.length;
  }

  get bytes(): number {
    return this.#rows.bytes;
  }

  chargeTo(tenant: Tenant | undefined): void {
    this.#rows.tenant = tenant;
  }

  push(delivery: Delivery): boolean {
    const at = this.#all.hold(delivery);
    if (at === 0) return false;
    const isShared = delivery.groupFilter !== null;
    if (this.length === 0) this.#all.count += 1;
    if (isShared) this.sharedLength += 1;
    this.#rows.push(0, at, placeOf(0, 1, isShared), delivery.message.size);
    return true;
  }

  peek(onRead: () => void): Delivery | undefined {
    const bytes = this.#read === null ? this.#all.log.read(this.#rows.at) : this.#read.bytes;
    if (bytes instanceof Uint8Array) return deliveryOf(bytes);
    if (bytes === null) return undefined;
    const read = { bytes: null as Uint8Array | null };
    this.#read = read;
    bytes.then(
      entry => {
        read.bytes = entry;
        this.#memory.allocated(entry.buffer.byteLength);
        onRead();
      },
      // The engine reports a failed read, and the broker stops.
      () => {},
    );
    return undefined;
  }

  shift(): void {
    const rows = this.#rows;
    if (isSharedPlace(rows.place)) this.sharedLength -= 1;
    this.#all.drop(rows.at);
    rows.shift();
    this.#read = null;
    if (rows.length === 0) this.#all.count -= 1;
  }

  async first(count: number): Promise<Delivery[]> {
    const reads: Promise<Uint8Array>[] = [];
    this.#rows.forEach((_, at) => {
      if (reads.length < count) reads.push(Promise.resolve(this.#all.log.read(at)));
    });
    return (await Promise.all(reads)).map(deliveryOf);
  }

  some(session: QueueOwner, test: (message: Message) => boolean): Promise<boolean> {
    return someStored(session, this.#rows, this.#all.log, test, false);
  }

  close(): void {
    const rows = this.#rows;
    if (rows.tenant !== undefined) rows.tenant.queuedBytes -= rows.bytes;
    rows.tenant = undefined;
    this.#all.count -= 1;
    this.#all.empty(rows);
  }
}

function haveSameTerms(one: Delivery, other: Delivery): boolean {
  const [ours, theirs] = [one.identifiers, other.identifiers];
  return (
    one.qos === other.qos &&
    one.retain === other.retain &&
    one.groupFilter === other.groupFilter &&
    (ours === null || theirs === null ? ours === theirs : Buffer.compare(ours, theirs) === 0)
  );
}

function deliveryOf(bytes: Uint8Array): Delivery {
  view.read(bytes);
  view.nextTarget();
  view.readMessage();
  releaseSoon(view, bytes.length);
  const { message, isQos0, qos, retain, identifiers, share } = view;
  const copied = identifiers && Uint8Array.from(identifiers);
  return new Delivery(message.copy(), isQos0 ? 0 : qos, retain, copied, share);
}
