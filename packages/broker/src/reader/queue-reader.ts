/**
 * One reader: a durable session without a client. New messages wait in the accept log. When too many
 * do, they move to the reader's backlog, so a reader that is far behind takes little memory and no
 * room from sessions. Messages in the backlog are always older than those in the accept log.
 *
 *     unsynced (`offered`) → in the accept log (`arrived`) → perhaps in the backlog → `done`
 *
 * - A message can be read only once it is durable, and its number never changes.
 * - `keeping` may leave a message out of the accept log. It then waits in memory, in the same order.
 * - Reading frees nothing. After `again` or a crash, every message above `doneUpTo` comes again.
 * - The accept log releases a moved message only after the backlog has stored it.
 *
 * See docs/internals/flows.md and docs/adr/0011-flows.md.
 */

import type { Stream } from '@godwit/storage';
import type { Durability } from '../durable/durability.ts';
import type { DurableSession } from '../durable/durable-session.ts';
import type { SessionReader } from '../durable/session-reader.ts';
import type { EntryView } from '../format/entry-view.ts';
import { packetOf } from '../format/entry-writer.ts';
import type { OutboundProgress } from '../format/progress-mark.ts';
import { encodeMessage, type MessageInit } from '../message/encode-message.ts';
import type { Message } from '../message/message.ts';
import { isTenantRemoval } from '../message/tenant-removal.ts';
import type { QueueGate } from '../routing/queue-gate.ts';
import type { Receiver } from '../routing/receiver.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import { Backlog } from './backlog.ts';
import { newChunkBatch, rowBytes } from './batch-format.ts';
import type { ChunkCache } from './chunk-cache.ts';
import { ClockLeads } from './clock-leads.ts';
import { HeldEntries, packetOverheadBytes } from './held-entries.ts';
import type { Keeping, ReadBatch, Reader, ReaderBounds, ReaderStats } from './reader.ts';

/** One reader's part of the memory and of the accept log. */
export interface ReaderShare {
  /** Messages in the accept log at which the reader moves them to its backlog. */
  heldMessagesMax: number;
  /** Bytes in the accept log at which the reader moves them to its backlog. */
  heldBytesMax: number;
  /** Bytes that may wait for a sync before the reader misses QoS 0 messages. */
  unsyncedBytesMax: number;
}

export interface QueueReaderParts {
  readonly clientId: string;
  readonly clock: SteadyClock;
  readonly queueGate: QueueGate;
  readonly deletions: { note(message: Message): void };
  readonly durability: Durability;
  readonly durable: DurableSession;
  readonly stream: Stream;
  readonly cache: ChunkCache;
  readonly share: Readonly<ReaderShare>;
}

/** The stream or work queue that a reader keeps the messages for. */
export interface ReaderOwner {
  /** Nobody waits for the next message. Whoever comes to read it calls {@link QueueReader.flush}. */
  readonly canWait?: boolean;
  /** A message has become durable. @returns the time to store with it */
  arrived(timeMs: number): number;
  /** A publisher's message is on its way to the disk. */
  offered?(message: Message): void;
  /** The oldest message was deleted at `bytesMax`. */
  overflowed?(): void;
  /** The ranges of finished messages above the oldest unfinished one. */
  finished?(): OutboundProgress['done'];
}

const chunkBytesMax = 1024 * 1024;
/** Memory of a message that waits for a sync, beside its packet. */
const unsyncedOverheadBytes = 100;
/** Upper bound on the memory of the messages that are not stored. One message may exceed it. */
const unstoredBytesMax = 4 * 1024 * 1024;
/** The pause after the disk had no room for the backlog. */
const spillRetryMs = 1000;

export class QueueReader implements Reader, Receiver, SessionReader {
  readonly clientId: string;
  readonly isDurable: boolean = true;
  bounds: ReaderBounds = { bytesMax: Number.POSITIVE_INFINITY, whenFull: 'drop-oldest' };
  owner: ReaderOwner | null = null;
  keeping: Reader['keeping'];
  notesDeletions: boolean | undefined;
  readerName: string | undefined;
  part: Receiver['part'];
  /** The filters that bring new messages. */
  filters: readonly string[] = [];
  readonly leads: ClockLeads;
  /** The ranges that {@link ReaderOwner.finished} gave last in the previous run. */
  readonly finishedAtStart: OutboundProgress['done'];
  /** The time of the last offered message. The clock's lead is read only when this changes. */
  #offeredAtMs = 0;
  readonly #parts: QueueReaderParts;
  readonly #held: HeldEntries;
  readonly #backlog: Backlog;
  #doneUpTo: number;
  #readUpTo = 0;
  #lastNumber: number;
  /** The number of the newest message that may wait for a shared sync. */
  #delayedUpTo = 0;
  /** The highest number that the disk has, or had. Progress beyond it needs no write. */
  #storedUpTo: number;
  /** The unstored messages that follow an unsynced one. They count as unsynced until it arrives. */
  readonly #following: { number: number; packet: Uint8Array; timeMs: number }[] = [];
  /** The latest message is kept as `save`. */
  #isSaving = false;
  #unsyncedMessages = 0;
  #unsyncedBytes = 0;
  #reservedBytes = 0;
  #dropped = 0;
  #isClosed = false;
  #isDiscarded = false;
  #spilling: Promise<void> | null = null;
  #spillAfterMs = 0;
  /** Publishers wait for this; null while none does. */
  #caughtUp: PromiseWithResolvers<void> | null = null;
  /** Calls of `read` and `flush` wait for this; null while none does. */
  #change: PromiseWithResolvers<void> | null = null;

  /** Takes over the messages that recovery has put into the session's queue. */
  constructor(parts: QueueReaderParts) {
    const { durable, durability, stream } = parts;
    const { queue } = durable;
    this.clientId = parts.clientId;
    this.#parts = parts;
    this.#held = new HeldEntries(durability.engine.accepts);
    this.#backlog = new Backlog(stream, durability.engine.accepts, parts.cache);
    // Files of the backlog may have been deleted before the mark said so.
    const deletedUpTo = this.#backlog.length > 0 ? this.#backlog.firstNumber - 1 : 0;
    this.#doneUpTo = Math.max(durable.restoredMark?.doneUpTo ?? 0, deletedUpTo);
    this.leads = new ClockLeads(durable.restoredMark?.leads ?? [[1, parts.clock.leadMs()]]);
    this.#lastNumber = Math.max(
      queue.nextNumber - 1,
      this.#backlog.lastNumber,
      stream.lostUpTo ?? 0,
    );
    queue.nextNumber = this.#lastNumber + 1;
    this.#storedUpTo = this.#lastNumber;
    this.finishedAtStart = finishedUpTo(durable.restoredMark, this.#lastNumber);
    queue.waiting.forEach((number, at, _, size) => {
      this.#held.push(number, at, size, durable.restoredTimesMs?.get(number));
    });
    durable.restoredTimesMs = undefined;
    queue.waiting.clear();
    durable.reader = this;
    // The accept log may still have messages that were moved to the backlog.
    this.#held.release(this.#backlog.lastNumber);
    this.#backlog.release(this.#doneUpTo);
    // An import or an older version has stored no lead. After a jump of the calendar, the next start
    // would assume another one. A new reader needs its first mark too, which names it for a repair.
    if (durable.restoredMark?.leads === undefined) this.progressed();
  }

  get stats(): ReaderStats {
    return {
      waitingMessages: this.#backlog.length + this.#held.length + this.#unsyncedMessages,
      waitingBytes: this.#bytes,
      backlogMessages: this.#backlog.length,
      dropped: this.#dropped,
      doneUpTo: this.#doneUpTo,
      lastNumber: this.#lastNumber,
    };
  }

  /** The messages that wait in the accept log, where each needs memory for its position. */
  get heldCount(): number {
    return this.#held.length;
  }

  /** The memory of the messages that are not stored, in bytes. */
  get unstoredBytes(): number {
    return this.#held.unstoredBytes;
  }

  get doneUpTo(): number {
    return this.#doneUpTo;
  }

  get lastNumber(): number {
    return this.#lastNumber;
  }

  /** The number of the newest message, counting those that still wait for a shared sync. */
  get lastDelayedNumber(): number {
    return Math.max(this.#lastNumber, this.#delayedUpTo);
  }

  /** How many of the messages above {@link doneUpTo} were lost to damage. */
  get lostCount(): number {
    return this.#lastNumber - this.#doneUpTo - this.#backlog.length - this.#held.length;
  }

  /** The number of the newest message that was not lost to damage. */
  get lastIntactNumber(): number {
    return this.#held.length > 0
      ? this.#lastNumber
      : Math.max(this.#backlog.lastNumber, this.#doneUpTo);
  }

  get canWait(): boolean {
    return this.#isSaving || this.owner?.canWait === true;
  }

  get #bytes(): number {
    return this.#backlog.bytes + this.#held.bytes + this.#unsyncedBytes;
  }

  async read(
    messagesMax: number,
    bytesMax: number,
    signal?: AbortSignal,
  ): Promise<ReadBatch | null> {
    const isOver = (): boolean => this.#isClosed || signal?.aborted === true;
    while (!isOver()) {
      const readUpTo = this.#readUpTo;
      const loading = this.#load(Math.max(readUpTo, this.#doneUpTo), messagesMax, bytesMax);
      const batch = await (loading ?? this.#changed(signal));
      if (batch === null || readUpTo !== this.#readUpTo || isOver()) continue;
      this.#readUpTo = batch.numbers.at(-1)!;
      return batch;
    }
    return null;
  }

  /** Reads messages numbered above `after` without consuming them. Null if there is none. */
  peek(after: number, messagesMax: number, bytesMax: number): Promise<ReadBatch | null> | null {
    return this.#load(Math.max(after, this.#doneUpTo), messagesMax, bytesMax);
  }

  /** Makes the messages that wait for a shared sync readable. Gives up on a full or stalled disk. */
  async flush(): Promise<void> {
    const { durability } = this.#parts;
    const upTo = this.#delayedUpTo;
    if (this.#lastNumber < upTo) durability.engine.accepts.flush?.();
    while (this.#lastNumber < upTo && durability.health === 'ready' && !this.#isClosed) {
      await this.#changed(undefined);
    }
  }

  async save(): Promise<void> {
    while (this.#spilling !== null && this.#held.unstoredBytes > 0) await this.#spilling;
    if (this.#held.unstoredBytes > 0) await this.#spill();
  }

  /** Raises the time of each recovered message to that of the one before, unless the clock jumped. */
  async orderTimes(): Promise<void> {
    const backlog = this.#backlog;
    const [last] = backlog.length > 0 ? await this.pick([backlog.lastNumber], 0) : [];
    let [newestMs, leadMs] = [last?.timesMs[0] ?? 0, this.leads.of(backlog.lastNumber)];
    this.#held.mapTimes((number, timeMs) => {
      newestMs = this.leads.of(number) === leadMs ? Math.max(newestMs, timeMs) : timeMs;
      leadMs = this.leads.of(number);
      return newestMs;
    });
  }

  /** Lets {@link flush} see that the engine's health has changed. */
  onHealth(): void {
    this.#wake();
  }

  /**
   * Like {@link peek} of one message for each of the first numbers: at least one, more within
   * `bytesMax`. It reads only those messages from the disk, so it suits scattered ones.
   */
  async pick(numbers: readonly number[], bytesMax: number): Promise<(ReadBatch | null)[]> {
    const isInBacklog = numbers[0] > this.#doneUpTo && numbers[0] <= this.#backlog.lastNumber;
    const batches = isInBacklog
      ? await this.#backlog.pick(numbers, bytesMax).catch(error => this.#backlog.dropLost(error))
      : [];
    return batches?.length ? batches : [await this.peek(numbers[0] - 1, 1, 0)];
  }

  /** Changes the bounds. A reader that drops its oldest messages does so at once. */
  setBounds(bounds: ReaderBounds): void {
    this.bounds = bounds;
    if (bounds.whenFull === 'drop-oldest') this.#dropOverflow();
  }

  /** Has the reader's mark written again. */
  progressed(): void {
    this.#parts.durable.progressed();
  }

  done(number: number): void {
    const upTo = Math.min(number, this.#lastNumber);
    if (!(upTo > this.#doneUpTo)) return;
    this.#parts.durable.progressed(this.#doneUpTo >= this.#storedUpTo);
    this.#doneUpTo = upTo;
    this.#backlog.release(upTo);
    this.#held.release(upTo);
  }

  again(): void {
    this.#readUpTo = 0;
    this.#wake();
  }

  async oldestTimeMs(): Promise<number | null> {
    return (await this.#load(this.#doneUpTo, 1, 0))?.timesMs[0] ?? null;
  }

  leadMs(number?: number): number {
    return number === undefined ? this.#parts.clock.leadMs() : this.leads.of(number);
  }

  async add(messages: readonly MessageInit[], usesKeeping = false): Promise<number> {
    const encoded = messages.map(init => encodeMessage(init, ''));
    return await this.append(encoded, { usesKeeping });
  }

  /**
   * Like {@link add}, for encoded messages.
   * @param timesMs their arrival times, if they are older than now
   * @param evicts the oldest messages make room; only for a reader with `drop-oldest`
   */
  async append(
    messages: readonly Message[],
    options: { timesMs?: readonly number[]; evicts?: boolean; usesKeeping?: boolean } = {},
  ): Promise<number> {
    const { timesMs, evicts = false, usesKeeping = false } = options;
    const { durability, durable } = this.#parts;
    let [count, needsSync] = [0, false];
    for (const message of messages) {
      if (durable.isOver || !(evicts || this.#hasRoomFor(message.size))) break;
      durability.acceptor.arrivalMs = timesMs?.[count] ?? 0;
      const keeping = usesKeeping ? this.#keepingOf(message) : 'sync';
      const isKept = this.#keep(message, keeping);
      durability.acceptor.arrivalMs = 0;
      if (!isKept) break;
      count += 1;
      needsSync ||= keeping === 'sync' || keeping === 'save';
    }
    if (needsSync) await new Promise<void>(resolve => durability.engine.accepts.settle(resolve));
    return count;
  }

  reserve(bytes: number): void {
    this.#reservedBytes = bytes;
  }

  close(): void {
    this.#isClosed = true;
    this.#wake();
  }

  /** Releases every message, also those that arrive later, and waits until the backlog's files are gone. */
  async discard(): Promise<void> {
    const { durability, stream } = this.#parts;
    let isSettled = false;
    this.close();
    this.#isDiscarded = true;
    this.done(this.#lastNumber);
    await this.#spilling;
    durability.engine.accepts.settle(() => {
      isSettled = true;
      this.#wake();
    });
    // A full disk may need the room of these files before it can write anything.
    while (!isSettled && !durability.isFull && durability.health !== 'failed')
      await this.#changed(undefined);
    await stream.trim(this.#lastNumber);
  }

  refuses(size: number): boolean {
    return this.bounds.whenFull === 'refuse' && !this.#hasRoomFor(size);
  }

  /** Dead letters give way to new messages, so the reserved bytes do not count. */
  hasRoomFor(size: number): boolean {
    return this.bounds.whenFull !== 'drop-newest' || this.#hasRoomFor(size, 0);
  }

  /** Publishers could outrun the move to the backlog, and fill the accept log and the memory. */
  catchingUp(): Promise<void> | null {
    if (this.owner === null || !this.#isFarBehind()) return null;
    this.#caughtUp ??= Promise.withResolvers();
    return this.#caughtUp.promise;
  }

  /** A message with QoS 1 or 2 has passed {@link refuses} already, unless it is a will. */
  offer(message: Message): void {
    if (isTenantRemoval(message)) return;
    if (this.notesDeletions && message.retain && message.payloadSize === 0)
      this.#parts.deletions.note(message);
    const keeping = this.#keepingOf(message);
    if (keeping === 'skip') return;
    const { size, qos } = message;
    const hasRoom = this.hasRoomFor(size) || this.#parts.queueGate.hasAdmitted(this);
    const isMissed =
      qos === 0 && ((keeping !== 'memory' && this.#isDiskBehind()) || this.refuses(size));
    if (isMissed || !hasRoom || !this.#keep(message, keeping)) this.#dropped += 1;
    else this.owner?.offered?.(message);
  }

  /** Each message needs its own entry in the accept log. */
  offerRun(): boolean {
    return false;
  }

  offered(size: number, timeMs: number, isDelayed: boolean): void {
    if (isDelayed) this.#delayedUpTo = this.#parts.durable.queue.nextNumber - 1;
    if (timeMs !== this.#offeredAtMs) this.#noteLead(timeMs);
    this.#unsyncedMessages += 1;
    this.#unsyncedBytes += size + rowBytes;
  }

  arrived({ number, size, arrivedAtMs }: EntryView, at: number): void {
    this.#unsyncedMessages -= 1;
    this.#unsyncedBytes -= size + rowBytes;
    this.#lastNumber = number;
    this.#storedUpTo = number;
    this.#held.push(number, at, size, this.owner?.arrived(arrivedAtMs));
    this.#passOn();
  }

  /** Appends the unstored messages that follow no unsynced one any more, and wakes the consumer. */
  #passOn(): void {
    let count = 0;
    for (; this.#following[count]?.number === this.#lastNumber + 1; count += 1) {
      const { number, packet, timeMs } = this.#following[count];
      this.#unsyncedMessages -= 1;
      this.#unsyncedBytes -= packet.length + rowBytes;
      this.#lastNumber = number;
      this.#held.pushUnstored(number, packet, timeMs);
    }
    if (count > 0) this.#following.splice(0, count);
    if (this.#isDiscarded) this.done(this.#lastNumber);
    if (this.bounds.whenFull === 'drop-oldest') this.#dropOverflow();
    this.spillIfNeeded();
    this.#wake();
  }

  progress(): OutboundProgress {
    const doneUpTo = this.#doneUpTo;
    // The log may move the mark before the work queue has taken over its reader.
    const done =
      this.owner?.finished?.() ?? this.finishedAtStart.filter(([first]) => first > doneUpTo);
    const own = { leads: this.leads.all, readerId: this.clientId };
    return { doneUpTo, sentUpTo: doneUpTo, droppedUpTo: doneUpTo, done, received: [], ...own };
  }

  /** Starts to move messages to the backlog if the reader is over its share or the log is full. */
  spillIfNeeded(): void {
    const { clock, share, durability } = this.#parts;
    const { length, bytes } = this.#held;
    const isOverShare = length >= share.heldMessagesMax || bytes >= share.heldBytesMax;
    if (!isOverShare && !(durability.isFull && length > 0)) return;
    if (this.#spilling !== null || clock.monotonicMs() < this.#spillAfterMs) return;
    void this.#spill();
  }

  /** Moves all messages so far to the backlog. No other move may be under way. */
  #spill(): Promise<void> {
    const { clock } = this.#parts;
    const spilled = Promise.resolve().then(() => this.#spillUpTo(this.#lastNumber));
    this.#spilling = spilled
      .catch(() => {
        // The messages stay in the accept log. The engine reports any failure but a full disk.
        this.#spillAfterMs = clock.monotonicMs() + spillRetryMs;
      })
      .finally(() => {
        this.#spilling = null;
        this.spillIfNeeded();
        this.#resumePublishers();
      });
    return spilled;
  }

  /** The mark is written together with the message, so no crash can part them. */
  #noteLead(timeMs: number): void {
    const { clock, durable } = this.#parts;
    const isFirst = this.#offeredAtMs === 0;
    const number = durable.queue.nextNumber - 1;
    this.#offeredAtMs = timeMs;
    if (this.leads.note(number, clock.leadMs(), this.#doneUpTo) || isFirst) this.progressed();
  }

  async #spillUpTo(number: number): Promise<void> {
    const held = this.#held;
    while (held.length > 0 && held.firstNumber <= number) {
      const batch = await held.read(0, Number.POSITIVE_INFINITY, chunkBytesMax, newChunkBatch);
      this.#backlog.add(await this.#backlog.write(batch));
      held.release(this.#backlog.lastNumber);
      this.#storedUpTo = Math.max(this.#storedUpTo, this.#backlog.lastNumber);
      this.#backlog.release(this.#doneUpTo);
      this.#resumePublishers();
    }
  }

  #isFarBehind(): boolean {
    const { heldMessagesMax, heldBytesMax } = this.#parts.share;
    const { length, bytes } = this.#held;
    return (
      this.#spilling !== null && (length > 1.5 * heldMessagesMax || bytes > 1.5 * heldBytesMax)
    );
  }

  #resumePublishers(): void {
    if (this.#isFarBehind()) return;
    this.#caughtUp?.resolve();
    this.#caughtUp = null;
  }

  /** Drops the oldest messages while the reader is above its bound. The newest one always stays. */
  #dropOverflow(): void {
    const backlog = this.#backlog;
    const held = this.#held;
    while (backlog.bytes + held.bytes > this.bounds.bytesMax && backlog.length + held.length > 1) {
      this.done(backlog.length > 0 ? backlog.firstNumber : held.firstNumber);
      this.#dropped += 1;
      this.owner?.overflowed?.();
    }
  }

  /** An empty reader takes a message of any size; otherwise its publisher could wait for ever. */
  #hasRoomFor(size: number, reservedBytes: number = this.#reservedBytes): boolean {
    const bytes = this.#bytes;
    const room = this.bounds.bytesMax - reservedBytes;
    return (bytes === 0 && room > 0) || bytes + size + rowBytes <= room;
  }

  #isDiskBehind(): boolean {
    const { durability, share } = this.#parts;
    const memory = this.#unsyncedBytes + this.#unsyncedMessages * unsyncedOverheadBytes;
    return memory > share.unsyncedBytesMax || durability.isFull;
  }

  #keepingOf(message: Message): Keeping {
    const keeping = this.keeping?.(message) ?? 'sync';
    if (keeping !== 'memory') return keeping;
    const unsynced = this.#unsyncedBytes + this.#unsyncedMessages * packetOverheadBytes;
    return this.#held.unstoredBytes + unsynced < unstoredBytesMax ? 'memory' : 'sync';
  }

  /** @returns false if the accept log is full */
  #keep(message: Message, keeping: Keeping): boolean {
    const { durable, clock } = this.#parts;
    if (keeping === 'memory') {
      const [packet, timeMs] = [packetOf(message), clock.calendarMs()];
      this.#following.push({ number: durable.queue.nextNumber, packet, timeMs });
      durable.queue.nextNumber += 1;
      this.offered(packet.length, timeMs, false);
      this.#passOn();
    }
    this.#isSaving = keeping === 'save';
    const needsLog = keeping === 'save' || keeping === 'sync';
    return !needsLog || durable.store(message, 1, message.retain, null, null);
  }

  /** Null if no message is numbered above `after`. */
  #load(after: number, messagesMax: number, bytesMax: number): Promise<ReadBatch | null> | null {
    if (this.#backlog.lastNumber > after) {
      return this.#backlog.read(after, messagesMax, bytesMax).catch(error => {
        this.#backlog.dropLost(error);
        return this.peek(after, messagesMax, bytesMax);
      });
    }
    return this.#held.hasAfter(after) ? this.#held.read(after, messagesMax, bytesMax) : null;
  }

  async #changed(signal: AbortSignal | undefined): Promise<null> {
    const wake = (): void => this.#wake();
    this.#change ??= Promise.withResolvers();
    signal?.addEventListener('abort', wake);
    await this.#change.promise;
    signal?.removeEventListener('abort', wake);
    return null;
  }

  #wake(): void {
    this.#change?.resolve();
    this.#change = null;
  }
}

/** With autosave, a mark may name messages that a crash has lost. New messages get their numbers. */
function finishedUpTo(
  mark: OutboundProgress | undefined,
  lastNumber: number,
): OutboundProgress['done'] {
  if (mark === undefined || mark.sentUpTo !== mark.doneUpTo) return [];
  return mark.done
    .filter(([first]) => first <= lastNumber)
    .map(([first, last]) => [first, Math.min(last, lastNumber)]);
}
