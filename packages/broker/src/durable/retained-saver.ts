/**
 * Copies retained messages from the accept log to the engine's table. A log entry stays until the
 * table has its message. Writes that find the disk full are retried.
 *
 * A recovery applies the entries above `savedUpTo` again. That position therefore never passes an
 * unsaved entry, and each topic's newest entry stays until the position has passed it.
 */
import type { AcceptLog, Table } from '@godwit/storage';
import { brokerMark } from '../format/broker-mark.ts';
import { EntryView } from '../format/entry-view.ts';
import { EntryWriter } from '../format/entry-writer.ts';
import type { Message } from '../message/message.ts';
import { releaseSoon } from '../message/release-soon.ts';
import type { Retained } from '../retained/retained.ts';
import { Deadline, type TimerWheel } from '../time/timer-wheel.ts';

/** The time between two tries of the writes that found no room. */
const retryMs = 5000;

interface HeldEntry {
  readonly at: number;
  /** A newer message of the topic has come, and the entry is released. */
  isReplaced: boolean;
}

export class RetainedSaver extends Deadline {
  readonly #log: AcceptLog;
  readonly #table: Table;
  readonly #retained: Retained;
  readonly #wheel: TimerWheel;
  readonly #writer: EntryWriter;
  /** All retained messages up to this position of the log are in the table. */
  #savedUpTo: number;
  /** Topics that the table had no room for, with the entries that hold them. */
  readonly #unsaved: Map<string, number[]>;
  /** How many topics from `#unsaved` are being written again right now. They are not in that map. */
  #retries = 0;
  /** Each topic's newest saved entry, held because `savedUpTo` cannot pass an unsaved message. */
  readonly #savedAhead = new Map<string, number>();
  /** Callbacks that run once no message is unsaved. */
  readonly #onAllSaved: (() => void)[] = [];
  /** The entry of each topic that was not durable when it came, until the table has its message. */
  readonly #buffered = new Map<string, HeldEntry>();

  /** Whether the log has entries that are not durable yet. */
  readonly #isLogAhead: () => boolean;
  #waitsForLog = false;

  constructor(
    log: AcceptLog,
    table: Table,
    retained: Retained,
    wheel: TimerWheel,
    isLogAhead: () => boolean,
  ) {
    super();
    this.#isLogAhead = isLogAhead;
    this.#wheel = wheel;
    this.#log = log;
    this.#table = table;
    this.#retained = retained;
    this.#writer = new EntryWriter();
    this.#savedUpTo = 0;
    this.#unsaved = new Map();
    // A record that a full disk keeps is removed after the next start.
    retained.onExpired = topic => void this.#write(topic, null, true).catch(() => {});
  }

  /**
   * Saves the retained message of the entry at position `at`, then releases the entry.
   * @param durableUpTo the log's last durable position
   */
  save(message: Message, at: number, durableUpTo: number = at): void {
    const { topic } = message;
    const waiting = this.#unsaved.get(topic);
    if (waiting !== undefined) {
      waiting.push(at);
      return;
    }
    // The entry keeps the message safe, so the table's copy can wait for a shared sync.
    const written = this.#write(topic, message, true);
    if (at > durableUpTo) this.#buffer(topic, at, durableUpTo, written);
    else
      written.then(
        () => this.#saved(topic, at),
        () => this.#leave(topic, [at]),
      );
  }

  /** Releases the topic's previous entry if that is only in memory, so that it is never written. */
  #buffer(topic: string, at: number, durableUpTo: number, written: Promise<void>): void {
    const previous = this.#buffered.get(topic);
    if (previous !== undefined && previous.at > durableUpTo) {
      previous.isReplaced = true;
      this.#log.release(previous.at);
    }
    const entry: HeldEntry = { at, isReplaced: false };
    this.#buffered.set(topic, entry);
    const end = (isSaved: boolean): void => {
      if (this.#buffered.get(topic) === entry) this.#buffered.delete(topic);
      if (entry.isReplaced) return;
      if (isSaved) this.#saved(topic, at);
      else this.#leave(topic, [at]);
    };
    written.then(
      () => end(true),
      () => end(false),
    );
  }

  /** Saves the current message of each topic that found no room earlier. */
  retry(): void {
    this.#retry(topic => this.#retained.get(topic) !== undefined || !this.#isLogAhead());
    if (this.#unsaved.size === 0 || this.#waitsForLog) return;
    // A removal must not overtake the entries before it: one of them publishes a delayed message.
    const removed = new Set(this.#unsaved.keys());
    this.#waitsForLog = true;
    this.#log.settle(() => {
      this.#waitsForLog = false;
      this.#retry(topic => removed.has(topic));
      if (this.#unsaved.size > 0 && this.dueTick === 0) this.#wheel.set(this, retryMs);
    });
  }

  #retry(isDue: (topic: string) => boolean): void {
    for (const [topic, ats] of this.#unsaved) {
      if (!isDue(topic)) continue;
      this.#unsaved.delete(topic);
      this.#retries += 1;
      this.#write(topic, this.#retained.get(topic) ?? null).then(
        () => {
          this.#retries -= 1;
          for (const at of ats) this.#saved(topic, at);
        },
        () => {
          this.#retries -= 1;
          this.#leave(topic, ats);
        },
      );
    }
  }

  /** The held entries may fill the log, and the engine then stays full although the table has room. */
  onDeadline(): void {
    this.retry();
  }

  /** The table holds all retained messages up to this log position. */
  get savedUpTo(): number {
    return this.#savedUpTo;
  }

  /** Returns a function that takes an entry of the table, or its removal, into memory. */
  loader(): (topic: string, bytes: Uint8Array | null) => void {
    const view = new EntryView();
    return (topic, bytes) =>
      bytes === null
        ? this.#retained.delete(topic)
        : this.#retained.restore(messageOf(view, bytes));
  }

  /** Applies the log entries that had not reached the table. Call it when the table is loaded. */
  async restore(savedUpTo: number, found: readonly number[]): Promise<void> {
    this.#savedUpTo = savedUpTo;
    const view = new EntryView();
    for (const at of [...found].sort((a, b) => a - b)) {
      if (at <= this.#savedUpTo) {
        this.#log.release(at);
        continue;
      }
      const message = messageOf(view, await this.#log.read(at));
      this.#retained.restore(message);
      this.save(message, at);
    }
  }

  /**
   * Stores or removes a message that has no log entry. It also waits until `savedUpTo` has passed the
   * topic's older entries, because a recovery would apply them on top of this change.
   */
  async replace(topic: string, message: Message | null): Promise<void> {
    await this.#write(topic, message);
    if (this.#hasUnsaved) await new Promise<void>(resolve => this.#onAllSaved.push(resolve));
  }

  get #hasUnsaved(): boolean {
    return this.#unsaved.size > 0 || this.#retries > 0;
  }

  /** Writes a topic's message to the table, or removes it. */
  #write(topic: string, message: Message | null, canWait = false): Promise<void> {
    if (message === null || message.payloadSize === 0) return this.#table.put(topic, null, canWait);
    const length = this.#writer.write(message, [], 0, true, 0, 0);
    releaseSoon(this.#writer, length);
    return this.#table.put(topic, this.#writer.bytes.subarray(0, length), canWait);
  }

  #leave(topic: string, ats: readonly number[]): void {
    this.#unsaved.set(topic, [...(this.#unsaved.get(topic) ?? []), ...ats]);
    if (this.dueTick === 0) this.#wheel.set(this, retryMs);
  }

  #saved(topic: string, at: number): void {
    const ahead = this.#savedAhead;
    if (this.#hasUnsaved) {
      const other = ahead.get(topic);
      ahead.set(topic, Math.max(at, other ?? 0));
      if (other !== undefined) this.#log.release(Math.min(at, other));
      return;
    }
    this.#pass(at);
    if (ahead.size > 0) {
      for (const one of ahead.values()) this.#pass(one);
      ahead.clear();
    }
    while (this.#onAllSaved.length > 0) this.#onAllSaved.pop()!();
  }

  #pass(at: number): void {
    this.#savedUpTo = Math.max(this.#savedUpTo, at);
    this.#log.touch(brokerMark, true);
    this.#log.release(at);
  }
}

/** The message of an entry. It is valid until the view reads another entry. */
function messageOf(view: EntryView, bytes: Uint8Array): Message {
  view.read(bytes);
  return view.readRetained();
}
