/**
 * The way of a message into the accept log and out of it again: collects the durable sessions that
 * are to get it, offers it once for all of them, and when it is durable answers its publisher and
 * hands it to the sessions. What needs no log never comes here.
 */
import assert from 'node:assert/strict';
import type { AcceptLog } from '@godwit/storage';
import { EntryView, EntryWriter, type TargetInit } from '../format/entry-format.ts';
import type { Message } from '../message/message.ts';
import type { Latencies } from '../metrics/latencies.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import type { DurableSession } from './durable-session.ts';
import { PendingAnswers } from './pending-answers.ts';
import type { AnswerType, Publisher } from './publisher.ts';

export interface AcceptorContext {
  readonly clock: SteadyClock;
  readonly latencies: Latencies;
}

/** What {@link Acceptor.commit} came to. */
export const Accepted = {
  /** Nothing of the message has to be stored. */
  notNeeded: 0,
  /** It is in the log and will be durable. */
  offered: 1,
  /** The log has no room for it. */
  refused: 2,
} as const;
export type Accepted = (typeof Accepted)[keyof typeof Accepted];

/** A session's share of the message that is being collected; used again and again. */
class Target implements TargetInit {
  durable: DurableSession | null = null;
  session = 0;
  number = 0;
  qos: 1 | 2 = 1;
  retain = false;
  identifiers: Uint8Array | null = null;
  share: string | null = null;
}

/** What an acceptor does not decide itself. */
export interface AcceptorHandlers {
  /** The entry at a position is durable, and is to become a retained message. */
  onRetained(at: number, view: EntryView): void;
  /** A session has ended before it got what came to it by a shared subscription. */
  onOrphan(view: EntryView): void;
  /** The entry just offered at `at` publishes a stored will. The handler must release it once. */
  onWill(id: number, at: number): void;
}

/** Targets kept for the next message. */
const targetsKept = 1024;

export class Acceptor {
  /** All durable sessions by their number. */
  readonly sessions: Map<number, DurableSession>;
  /** The last offer found no room; whoever hears that there is some again says so here. */
  isFull: boolean;
  readonly #log: AcceptLog;
  readonly #handlers: AcceptorHandlers;
  readonly #writer: EntryWriter;
  readonly #view: EntryView;
  readonly #pending: PendingAnswers;
  #targets: Target[];
  #count: number;
  /** A reader is among the collected targets. */
  #hasReader: boolean;
  /** What is being collected for; null between messages. */
  #message: Message | null;
  /** Position of the newest entry, also if an earlier run wrote it. */
  lastAt: number;
  readonly #context: AcceptorContext;
  /** Position of the offer that is being timed; 0: none is. */
  #timedAt: number;
  #timedSinceMs: number;

  constructor(log: AcceptLog, handlers: AcceptorHandlers, context: AcceptorContext) {
    this.sessions = new Map();
    this.isFull = false;
    this.#log = log;
    this.#handlers = handlers;
    this.#writer = new EntryWriter();
    this.#view = new EntryView();
    this.#pending = new PendingAnswers();
    this.#targets = [];
    this.#count = 0;
    this.#hasReader = false;
    this.#message = null;
    this.lastAt = 0;
    this.#context = context;
    this.#timedAt = 0;
    this.#timedSinceMs = 0;
    log.onAccepted(upTo => this.#accepted(upTo));
  }

  /** From now to {@link commit}, what durable sessions take is this message. */
  begin(message: Message): void {
    this.#message = message;
    this.#count = 0;
    this.#hasReader = false;
  }

  /**
   * Notes that `durable` is to get `message`. Outside of `begin` and `commit` it is
   * offered for that session alone.
   *
   * @returns false when the log has no room for it
   */
  add(
    durable: DurableSession,
    message: Message,
    qos: 1 | 2,
    retain: boolean,
    identifiers: Uint8Array | null,
    share: string | null,
  ): boolean {
    const isAlone = this.#message === null;
    if (isAlone) this.begin(message);
    assert.ok(this.#message === message, 'one message is collected for at a time');
    if (this.#count === this.#targets.length) this.#targets.push(new Target());
    const target = this.#targets[this.#count];
    this.#count += 1;
    if (durable.reader !== null) this.#hasReader = true;
    target.durable = durable;
    target.session = durable.number;
    // A session may get the message twice: by a shared subscription and by one of its own.
    target.number = durable.queue.nextNumber;
    durable.queue.nextNumber += 1;
    target.qos = qos;
    target.retain = retain;
    target.identifiers = identifiers;
    target.share = share;
    return !isAlone || this.commit(message, false, null, 0, 0) === Accepted.offered;
  }

  /**
   * Offers `message` for all that were added since {@link begin}.
   *
   * @param retained it is to become its topic's retained message
   * @param publisher the durable session that published it with QoS 2, or null
   * @param packetId the publisher's
   * @param willId the stored will that the entry publishes; 0 for none
   */
  commit(
    message: Message,
    retained: boolean,
    publisher: DurableSession | null,
    packetId: number,
    willId: number = message.willId,
  ): Accepted {
    this.#message = null;
    const count = this.#count;
    if (count === 0 && !retained) return Accepted.notNeeded;
    const targets = this.#targets;
    const inbound = publisher === null ? 0 : publisher.number;
    const writer = this.#writer;
    const timeMs = this.#hasReader ? this.#context.clock.calendarMs() : 0;
    const size = writer.write(message, targets, count, retained, inbound, packetId, willId, timeMs);
    const holders = count + (retained ? 1 : 0) + (willId === 0 ? 0 : 1);
    const at = this.#log.offer(writer.bytes, 0, size, holders);
    if (at === 0) {
      this.isFull = true;
      for (let i = count - 1; i >= 0; i -= 1) {
        const { durable, number } = targets[i];
        durable!.queue.nextNumber = number;
      }
    } else {
      this.lastAt = at;
      for (let i = 0; i < count; i += 1) targets[i].durable!.consumer.offered(writer.messageSize);
      this.#pending.push(at, null, 0, 0, 0);
      if (willId !== 0) this.#handlers.onWill(willId, at);
      if (this.#timedAt === 0) {
        this.#timedAt = at;
        this.#timedSinceMs = this.#context.clock.monotonicMs();
      }
    }
    if (at !== 0 && targets.length > targetsKept) this.#targets = [];
    return at === 0 ? Accepted.refused : Accepted.offered;
  }

  /**
   * What {@link commit} has just refused, with the same arguments.
   * @returns offers it again for the same sessions; false when there still is no room
   */
  refused(
    message: Message,
    retained: boolean,
    publisher: DurableSession | null,
    packetId: number,
  ): () => boolean {
    const kept = message.kept();
    const targets = this.#targets.slice(0, this.#count).map(target => ({ ...target }));
    return () => {
      this.begin(kept);
      for (const { durable, qos, retain, identifiers, share } of targets) {
        this.add(durable!, kept, qos, retain, identifiers, share);
      }
      return this.commit(kept, retained, publisher, packetId) !== Accepted.refused;
    };
  }

  /**
   * Acknowledges a PUBLISH of `publisher` once all that was offered up to now is durable: at once
   * when it is. `reasonCode` is below 0x80.
   */
  acknowledge(publisher: Publisher, type: AnswerType, packetId: number, reasonCode: number): void {
    if (this.#pending.length === 0) publisher.answer(type, packetId, reasonCode);
    else {
      this.#pending.push(this.lastAt, publisher, packetId, type, reasonCode);
      publisher.deferAnswer();
    }
  }

  /** Whether something that was offered is not durable yet. */
  get isPending(): boolean {
    return this.#pending.length > 0;
  }

  #accepted(upTo: number): void {
    const pending = this.#pending;
    if (this.#timedAt !== 0 && this.#timedAt <= upTo) {
      const { clock, latencies } = this.#context;
      latencies.storage.observe((clock.monotonicMs() - this.#timedSinceMs) / 1000);
      this.#timedAt = 0;
    }
    while (pending.length > 0 && pending.at <= upTo) {
      const { at, publisher, packetId, type, reasonCode } = pending;
      pending.shift();
      if (publisher === null) this.#dispatch(at);
      else publisher.answerDeferred(type as AnswerType, packetId, reasonCode);
    }
  }

  #dispatch(at: number): void {
    const bytes = this.#log.read(at);
    assert.ok(bytes instanceof Uint8Array, 'an entry that was just accepted is in memory');
    const view = this.#view;
    view.read(bytes);
    // Before anyone lets go of the entry, which may be all that says it.
    if (view.inbound !== 0) {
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
      view.readMessage();
      this.#handlers.onRetained(at, view);
    }
  }
}
