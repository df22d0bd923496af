/**
 * Writes messages to the accept log. It collects a message's durable receivers and writes one entry
 * for all of them. Once the entry is durable, it hands the message to the receivers and
 * acknowledges the publisher.
 *
 *     collecting (`begin`, `add`) → offered (`commit`) → durable → dispatched → answered
 *
 * - Entries are dispatched and publishers are answered in the order of the log.
 * - An entry has one holder for each target, one if it is retained, and one if it publishes a will.
 * - A refused entry takes no delivery number.
 * - With autosave, an entry is dispatched before it is durable, unless a crash could then reuse an
 *   identifier or a number, or lose what an earlier entry has promised.
 *
 * See docs/internals/stored-messages.md and docs/adr/0006-accept-log-is-the-queue.md.
 */

import assert from 'node:assert/strict';
import { PacketType, type QoS } from '@godwit/protocol';
import type { AcceptLog } from '@godwit/storage';
import { packetIdMax } from '../format/entry-format.ts';
import { EntryView } from '../format/entry-view.ts';
import { EntryWriter, TargetList } from '../format/entry-writer.ts';
import type { MemoryBudget } from '../load/memory-budget.ts';
import type { Message } from '../message/message.ts';
import { releaseSoon } from '../message/release-soon.ts';
import type { Latencies } from '../metrics/latencies.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import type { DurableSession } from './durable-session.ts';
import { NumberedSessions } from './numbered-sessions.ts';
import { PendingAnswers } from './pending-answers.ts';
import type { AnswerType, Publisher } from './publisher.ts';

export interface AcceptorContext {
  readonly clock: SteadyClock;
  readonly latencies: Latencies;
  readonly memory: MemoryBudget;
}

/** The result of {@link Acceptor.commit}. */
export const Accepted = {
  /** The message does not have to be stored. */
  notNeeded: 0,
  /** The message is in the log and will become durable. */
  offered: 1,
  /** The log is full. */
  refused: 2,
} as const;
export type Accepted = (typeof Accepted)[keyof typeof Accepted];

/** The events that an acceptor passes on. */
export interface AcceptorHandlers {
  /** The entry at position `at` holds a retained message. Entries up to `durableUpTo` are durable. */
  onRetained(at: number, view: EntryView, durableUpTo: number): void;
  /** A session has ended before it got a message of a shared subscription. */
  onOrphan(view: EntryView): void;
  /** The entry just offered at `at` publishes a stored will. The handler must release it once. */
  onWill(id: number, at: number): void;
}

/** Upper bound on the targets that are kept for reuse. */
const targetsKept = 1024;

/** Stands in place of the packet identifier of a pending entry whose receivers do not wait for the disk. */
const early = 1;

export class Acceptor {
  /** All durable sessions by their number. */
  readonly sessions: NumberedSessions;
  /** The log refused the last entry. `Durability` resets this when there is room again. */
  isFull: boolean;
  /** The engine has failed, so its entries are unreadable. `Durability` sets this. */
  hasFailed = false;
  readonly #log: AcceptLog;
  readonly #handlers: AcceptorHandlers;
  readonly #writer: EntryWriter;
  readonly #view: EntryView;
  readonly #pending: PendingAnswers;
  /** The receivers of the current message. Only the first `#count` are valid. */
  #receivers: DurableSession[];
  #targets: TargetList;
  #count: number;
  /** A reader or another home is among the collected targets, so the entry needs a time. */
  #needsTime: boolean;
  /** One of the collected targets waits for the entry's sync. */
  #isAwaited = false;
  /** One of the collected targets must not get the message before it is durable, even with autosave. */
  #mustBeDurable = false;
  /** Position of the newest entry of this run that is durable. */
  #durableUpTo = 0;
  /** Position of the newest entry that autosave hands to its receivers before it is durable. */
  #earlyUpTo = 0;
  #isPassDue = false;
  /** The message being written has been retained in memory for a while, and keeps that time. */
  #isLate = false;
  /** The message whose receivers are being collected; null between messages. */
  #message: Message | null;
  /** Position of the newest entry, also if an earlier run wrote it. */
  lastAt: number;
  /** When the message being written was first accepted, by the calendar; 0 for the present time. */
  arrivalMs = 0;
  /** The publisher of the message being written loses no rate if its batch waits for the pace. */
  canPace = false;
  readonly #context: AcceptorContext;
  /** Position of the entry whose latency is being measured; 0 for none. */
  #timedAt: number;
  #timedSinceMs: number;

  constructor(log: AcceptLog, handlers: AcceptorHandlers, context: AcceptorContext) {
    this.sessions = new NumberedSessions();
    this.isFull = false;
    this.#log = log;
    this.#handlers = handlers;
    this.#writer = new EntryWriter();
    this.#view = new EntryView();
    this.#pending = new PendingAnswers();
    this.#receivers = [];
    this.#targets = new TargetList();
    this.#count = 0;
    this.#needsTime = false;
    this.#message = null;
    this.lastAt = 0;
    this.#context = context;
    this.#timedAt = 0;
    this.#timedSinceMs = 0;
    log.onAccepted(upTo => this.#accepted(upTo));
  }

  /** Starts collecting the receivers of `message`, until {@link commit}. */
  begin(message: Message): void {
    this.#message = message;
    this.#targets.end = 0;
    this.#count = 0;
    this.#needsTime = false;
    this.#isAwaited = false;
    this.#mustBeDurable = false;
  }

  /** Even with autosave, the current message takes effect only when all entries so far are durable. */
  requireSync(): void {
    this.#mustBeDurable = true;
  }

  /**
   * Adds a receiver of `message`. Outside `begin` and `commit`, it writes an entry for this
   * receiver alone.
   * @returns false if the log is full
   */
  add(
    durable: DurableSession,
    message: Message,
    qos: QoS,
    retain: boolean,
    identifiers: Uint8Array | null,
    share: string | null,
  ): boolean {
    const isAlone = this.#message === null;
    if (isAlone) this.begin(message);
    assert.ok(this.#message === message, 'one message is collected for at a time');
    this.#receivers[this.#count] = durable;
    this.#count += 1;
    if (durable.reader !== null) this.#needsTime = true;
    if (message.qos !== 0 || durable.reader?.canWait !== true) this.#isAwaited = true;
    // A crash would give out the packet identifier or the number again, and the receiver would drop that message.
    if (qos === 2 || durable.isHome || durable.isGroup) this.#mustBeDurable = true;
    // A reader's target always has QoS 1, but a bridge passes the message on with its own QoS.
    if (message.qos === 2 && durable.reader !== null) this.#mustBeDurable = true;
    // A session may get the message twice: by a shared subscription and by one of its own.
    const number = durable.queue.nextNumber;
    durable.queue.nextNumber += 1;
    this.#targets.add({ session: durable.number, number, qos, retain, identifiers, share });
    return !isAlone || this.commit(message) === Accepted.offered;
  }

  /**
   * Writes one entry for all receivers that were added since {@link begin}. It names no origin.
   * @param retained the message becomes its topic's retained message
   */
  commit(message: Message, retained = false): Accepted {
    return this.#commit(message, retained, null, 0, 0);
  }

  /**
   * Like {@link commit}, for a new message or a will.
   * @param publisher the durable session that has published it with QoS 2 or as a site; or null
   * @param id the publisher's packet identifier, or the site's id for the message
   */
  commitPublish(
    message: Message,
    retained: boolean,
    publisher: DurableSession | null,
    id: number,
  ): Accepted {
    return this.#commit(message, retained, publisher, id, message.willId);
  }

  /**
   * Like {@link commit}, for a message that another home or a group hands over.
   * @param from the record of that home or group; null if it keeps no copy
   * @param number the message's number there, so that a crash cannot hand it over twice
   */
  commitHandOver(
    message: Message,
    from: DurableSession | null,
    number: number,
    retained = false,
  ): Accepted {
    return this.#commit(message, retained, from, number, 0);
  }

  #commit(
    message: Message,
    retained: boolean,
    origin: DurableSession | null,
    originId: number,
    willId: number,
  ): Accepted {
    this.#message = null;
    const count = this.#count;
    if (count === 0 && !retained) return Accepted.notNeeded;
    const targets = this.#targets;
    const receivers = this.#receivers;
    const inbound = origin === null ? 0 : origin.number;
    const writer = this.#writer;
    const timeMs = this.#needsTime ? this.arrivalMs || this.#context.clock.calendarMs() : 0;
    const hop = origin?.isHome || origin?.isGroup || originId > packetIdMax ? originId : 0;
    const id = hop === 0 ? originId : 0;
    if (retained && !this.#isLate)
      message.retainedAtSeconds = Math.floor(this.#context.clock.calendarMs() / 1000);
    const size = writer.write(message, targets, count, retained, inbound, id, willId, timeMs, hop);
    releaseSoon(writer, size);
    const holders = count + (retained ? 1 : 0) + (willId === 0 ? 0 : 1);
    // If `acknowledge` follows, it ends the delay.
    const isAwaited = this.#isAwaited || (this.canPace && message.qos > 0);
    const isPlain = origin === null && willId === 0;
    const autosaves = this.#log.autosaves === true;
    const canWait = isPlain && !(autosaves ? this.#mustBeDurable : isAwaited);
    // Without autosave, a killed process must lose no retained message.
    const canBuffer = canWait && (autosaves || !retained);
    const isEarly = canWait && autosaves;
    const at = this.#log.offer(writer.bytes, 0, size, holders, canWait, canBuffer, this.canPace);
    if (at === 0) {
      this.isFull = true;
      for (let i = 0; i < count; i += 1) receivers[i].queue.nextNumber -= 1;
    } else {
      this.lastAt = at;
      this.#context.memory.unwritten.bytes += size;
      origin?.inboundOffered(at);
      for (let i = 0; i < count; i += 1)
        receivers[i].consumer.offered(writer.messageSize, timeMs, canWait);
      this.#pending.push(at, null, isEarly ? early : 0, 0, 0);
      if (isEarly) this.#passEarly(at);
      if (willId !== 0) this.#handlers.onWill(willId, at);
      if (this.#timedAt === 0 && !canWait) this.#startTiming();
    }
    if (at !== 0 && receivers.length > targetsKept) {
      this.#receivers = [];
      this.#targets = new TargetList();
      this.#count = 0;
    }
    return at === 0 ? Accepted.refused : Accepted.offered;
  }

  /** Like {@link commit} for a value that has been served from memory while the log was full. */
  commitLate(message: Message, retained: boolean): Accepted {
    this.#isLate = true;
    const accepted = this.commit(message, retained);
    this.#isLate = false;
    return accepted;
  }

  /** Whether the {@link commit} that was just refused had a receiver other than a home. */
  get hasMissedReceiver(): boolean {
    return this.#receivers.some(({ isHome }, index) => index < this.#count && !isHome);
  }

  /**
   * Prepares a retry of the commit that was just refused, with the same message and origin.
   * @returns a function that retries for the same sessions, and returns false if the log is still
   *   full
   */
  refused(
    message: Message,
    retained: boolean,
    origin: DurableSession | null,
    originId: number,
  ): () => boolean {
    const kept = message.kept();
    const receivers = this.#receivers.slice(0, this.#count);
    const targets = this.#targets.bytes.slice(0, this.#targets.end);
    const { arrivalMs } = this;
    const { clock } = this.#context;
    const leadMs = clock.leadMs();
    return () => {
      this.begin(kept);
      const view = EntryView.ofTargets(targets, receivers.length);
      for (const durable of receivers) {
        view.nextTarget();
        this.add(
          durable,
          kept,
          view.isQos0 ? 0 : view.qos,
          view.retain,
          view.identifiers,
          view.share,
        );
      }
      // If the calendar was set forward during the wait, that must not make the message older.
      this.arrivalMs = arrivalMs && arrivalMs + Math.max(0, leadMs - clock.leadMs());
      const accepted = this.#commit(kept, retained, origin, originId, kept.willId);
      this.arrivalMs = 0;
      return accepted !== Accepted.refused;
    };
  }

  /**
   * Acknowledges a PUBLISH as soon as all entries so far are durable. `reasonCode` is below 0x80.
   */
  acknowledge(publisher: Publisher, type: AnswerType, packetId: number, reasonCode: number): void {
    if (!this.isUnsaved) publisher.answer(type, packetId, reasonCode);
    else {
      this.#pending.push(this.lastAt, publisher, packetId, type, reasonCode);
      publisher.deferAnswer();
      this.#log.flush?.();
      if (this.#timedAt === 0) this.#startTiming();
    }
  }

  /** Calls `done` as soon as all entries so far are durable. Their batch keeps its pace. */
  afterDurable(done: () => void): void {
    const waiter = { answer: done, deferAnswer() {}, answerDeferred: done };
    this.acknowledge(waiter, PacketType.puback, 0, 0);
  }

  /** Measures the time until the newest entry is durable. */
  #startTiming(): void {
    this.#timedAt = this.lastAt;
    this.#timedSinceMs = this.#context.clock.monotonicMs();
  }

  /** Whether any entry has not reached its receivers yet. Without autosave, all others are durable. */
  get isPending(): boolean {
    return this.#pending.length > 0;
  }

  /** Whether any entry is not durable yet. */
  get isUnsaved(): boolean {
    return this.isPending || this.#earlyUpTo > this.#durableUpTo;
  }

  /** Hands the entry at `at` to its receivers as soon as the routing of its message has ended. */
  #passEarly(at: number): void {
    this.#earlyUpTo = at;
    if (this.#isPassDue) return;
    this.#isPassDue = true;
    this.#context.clock.defer(() => {
      this.#isPassDue = false;
      if (!this.hasFailed) this.#passOn();
    });
  }

  #accepted(upTo: number): void {
    this.#durableUpTo = upTo;
    if (this.#timedAt !== 0 && this.#timedAt <= upTo) {
      const { clock, latencies } = this.#context;
      latencies.storage.observe((clock.monotonicMs() - this.#timedSinceMs) / 1000);
      this.#timedAt = 0;
    }
    this.#passOn();
  }

  /** Dispatches the entries and sends the answers that no longer wait for the disk, in their order. */
  #passOn(): void {
    const pending = this.#pending;
    while (pending.length > 0) {
      const { at, publisher, packetId, type, reasonCode } = pending;
      if (at > this.#durableUpTo && (publisher !== null || packetId !== early)) return;
      pending.shift();
      if (publisher === null) this.#dispatch(at);
      else publisher.answerDeferred(type as AnswerType, packetId, reasonCode);
    }
  }

  #dispatch(at: number): void {
    const bytes = this.#log.read(at);
    assert.ok(bytes instanceof Uint8Array, 'an entry that was just accepted is in memory');
    this.#context.memory.unwritten.written(bytes.length);
    const view = this.#view;
    view.read(bytes);
    releaseSoon(view, bytes.length);
    // Note the packet identifier before the entry is released: it may be the only record of it.
    if (view.hop !== 0) this.sessions.get(view.inbound)?.hopAccepted(view.hop, at);
    else if (view.inbound !== 0) {
      view.readMessage();
      this.sessions.get(view.inbound)?.inboundAccepted(view.packetId, at);
    }
    while (view.nextTarget()) {
      const durable = this.sessions.get(view.session);
      if (durable !== undefined) durable.consumer.arrived(view, at);
      else {
        // The session has ended meanwhile.
        if (view.isShared) this.#handlers.onOrphan(view);
        this.#log.release(at);
      }
    }
    if (view.retained) {
      view.readRetained();
      this.#handlers.onRetained(at, view, this.#durableUpTo);
    }
  }
}
