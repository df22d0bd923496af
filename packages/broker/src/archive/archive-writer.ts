/**
 * Fills an engine from records, so that a broker can start on it. A record that no broker could
 * have written is refused with the reason.
 */

import { isValidTopicName, parseTopicFilter } from '@godwit/protocol';
import { type Engine, EngineError } from '@godwit/storage';
import { Attributes } from '../attributes/attributes.ts';
import { type BrokerMark, brokerMark, writeBrokerMark } from '../format/broker-mark.ts';
import { EntryWriter, type TargetInit } from '../format/entry-writer.ts';
import { subscriptionKey, writeSession, writeSubscription } from '../format/session-record.ts';
import { spareWillKey, writeWill } from '../format/will-record.ts';
import { encodeMessage } from '../message/encode-message.ts';
import type { Message } from '../message/message.ts';
import { encodeIdentifiers } from '../message/subscription-identifiers.ts';
import { splitName } from '../shares/qualified-name.ts';
import type {
  ArchivedContent,
  ArchivedMessage,
  ArchivedRow,
  ArchivedSession,
  ArchivedSubscription,
  ArchivedTarget,
  ArchivedWill,
  ArchiveRecord,
} from './archive-record.ts';
import { ArchivedProgress } from './archived-progress.ts';
import { type ArchivedChunk, writeChunk } from './stream-archive.ts';

/** Limits on data that waits for the disk. Records are counted too, because each has overhead. */
const pendingBytesMax = 8 * 1024 * 1024;
const pendingRecordsMax = 4096;
const identifierMax = 268_435_455;
const timeMaxMs = 2 ** 48 - 1;

/** No entry of the accept log has a higher position. */
const positionMax = 2 ** 48 - 1;

export class ArchiveWriter {
  readonly #engine: Engine;
  readonly #sessions: Map<string, ArchivedProgress>;
  readonly #byNumber: Map<number, ArchivedProgress>;
  readonly #writer: EntryWriter;
  /** Rejects when the engine fails; never resolves. */
  readonly #failed: Promise<never>;
  readonly #willKeys = new Set<string>();
  #brokerMark: Required<BrokerMark> | null = null;
  #puts: Promise<void>[];
  #pendingBytes: number;
  #pendingRecords: number;

  /** @param engine an empty engine that has not been started */
  constructor(engine: Engine) {
    const { promise, reject } = Promise.withResolvers<never>();
    promise.catch(() => {});
    this.#engine = engine;
    this.#sessions = new Map();
    this.#byNumber = new Map();
    this.#writer = new EntryWriter();
    this.#failed = promise;
    this.#puts = [];
    this.#pendingBytes = 0;
    this.#pendingRecords = 0;
    engine.accepts.onMark((key, into) =>
      key === brokerMark
        ? writeBrokerMark(into, this.#brokerMark!)
        : this.#byNumber.get(key)!.write(into),
    );
    engine.onHealth((health, error) => {
      if (health === 'failed') reject(error);
    });
  }

  /** Starts the engine. Rejects with `EngineError`. */
  async start(): Promise<void> {
    await this.#engine.start();
    await this.#engine.accepts.load({ entry: () => 1, mark: () => {} });
  }

  /**
   * Adds a record, and may wait for the disk. Rejects with RangeError for a record that no broker
   * could have written, and then stores no part of it. Rejects with `EngineError` if storing fails.
   */
  async add(record: ArchiveRecord | ArchivedChunk): Promise<void> {
    switch (record.kind) {
      case 'chunk':
        await writeChunk(this.#engine, record);
        break;
      case 'session':
        this.#session(record);
        break;
      case 'subscription':
        this.#subscription(record);
        break;
      case 'message':
        await this.#message(record);
        break;
      case 'retained':
        this.#retained(record);
        break;
      case 'will':
        this.#will(record);
        break;
      case 'ban':
      case 'user':
      case 'setting':
        this.#row(record);
    }
    if (this.#pendingRecords >= pendingRecordsMax || this.#pendingBytes >= pendingBytesMax) {
      await this.#flush();
    }
  }

  /** Gives the new data the identity of the data that has this mark. Call it after {@link start}. */
  keepIdentity({ anchor, accountSeed }: BrokerMark): void {
    if (anchor === undefined || accountSeed === undefined) return;
    // The deadlines of an archive are in calendar time.
    const calendarMs = Math.max(anchor.calendarMs, anchor.formerCalendarMs ?? 0);
    this.#brokerMark = {
      retainedUpTo: 0,
      anchor: { steadyMs: calendarMs, calendarMs },
      accountSeed,
    };
    this.#engine.accepts.touch(brokerMark);
  }

  /** Resolves when all records are durable. The caller stops the engine. */
  async finish(): Promise<void> {
    for (const [number, progress] of this.#byNumber) {
      if (progress.isFresh) continue;
      this.#engine.accepts.touch(number);
      this.#pendingRecords += 1;
      if (this.#pendingRecords >= pendingRecordsMax) await this.#flush();
    }
    await this.#flush();
  }

  #session(record: ArchivedSession): void {
    const { clientId, owner, expirySeconds, expiresAtMs, attributes = '' } = record;
    if (this.#sessions.has(clientId)) throw new RangeError('clientId: has a session already');
    checkInteger(expirySeconds, 1, 0xffffffff, 'expirySeconds');
    if (expiresAtMs !== null) checkInteger(expiresAtMs, 1, timeMaxMs, 'expiresAtMs');
    checkInteger(record.hopUpTo ?? 0, 0, timeMaxMs, 'hopUpTo');
    const number = this.#sessions.size + 1 + brokerMark;
    const progress = new ArchivedProgress(number, record);
    if (attributes !== '') checkAttributes(attributes);
    const times = { expirySeconds, expiresAtMs: expiresAtMs ?? 0 };
    const bytes = writeSession({ number, ...times, owner, attributes });
    this.#put(this.#engine.sessions.put(clientId, bytes), bytes.length);
    this.#sessions.set(clientId, progress);
    this.#byNumber.set(number, progress);
  }

  #subscription({
    clientId,
    withdrawn = false,
    suspended: isRefused = false,
    feed,
    awaitsRetained,
    ...options
  }: ArchivedSubscription): void {
    const { number } = this.#progressOf(clientId);
    const { filter, noLocal, identifier } = options;
    const parsed = parseTopicFilter(filter);
    if (parsed === null) throw new RangeError('filter: is not a topic filter');
    if (parsed.share !== null && noLocal) {
      throw new RangeError('noLocal: is true for a shared subscription');
    }
    checkInteger(identifier, 0, identifierMax, 'identifier');
    // An archive does not say which retained messages are queued already, so none is skipped.
    const skipsAfter = awaitsRetained ? positionMax : undefined;
    const bytes = writeSubscription({ ...options, isRefused }, withdrawn, feed ?? skipsAfter);
    const key = subscriptionKey(number, filter);
    this.#put(this.#engine.subscriptions.put(key, bytes), key.length + bytes.length);
  }

  async #message(record: ArchivedMessage): Promise<void> {
    const message = messageOf(record, record.retain, true);
    const { targets, arrivedAtMs = 0 } = record;
    checkInteger(arrivedAtMs, 0, timeMaxMs, 'arrivedAtMs');
    if (targets.length === 0) throw new RangeError('targets: there are none');
    const inits = targets.map(target => this.#targetOf(target));
    for (const { clientId, number } of targets) this.#progressOf(clientId).add(number);
    const size = this.#writer.write(message, inits, inits.length, false, 0, 0, 0, arrivedAtMs);
    if (!this.#offer(size, inits.length)) {
      await this.#flush();
      if (!this.#offer(size, inits.length)) {
        throw new EngineError('full', 'there is no space for this message');
      }
    }
    this.#pendingBytes += size;
    this.#pendingRecords += 1;
  }

  #targetOf(target: ArchivedTarget): TargetInit {
    const { clientId, number, retain, identifiers, share } = target;
    const qos = target.isQos0 ? 0 : target.qos;
    const progress = this.#progressOf(clientId);
    for (const identifier of identifiers) checkInteger(identifier, 1, identifierMax, 'identifiers');
    if (share !== null && !progress.isHome && (parseTopicFilter(share)?.share ?? null) === null) {
      throw new RangeError('share: is not a shared filter');
    }
    const encoded = encodeIdentifiers(identifiers);
    return { session: progress.number, number, qos, retain, identifiers: encoded, share };
  }

  #offer(size: number, holders: number): boolean {
    return this.#engine.accepts.offer(this.#writer.bytes, 0, size, holders) !== 0;
  }

  #retained(record: ArchivedContent): void {
    if (record.payload.length === 0) throw new RangeError('payload: is empty');
    const message = messageOf(record, true);
    const length = this.#writer.write(message, [], 0, true, 0, 0);
    const bytes = this.#writer.bytes.subarray(0, length);
    this.#put(this.#engine.retained.put(record.topic, bytes), length);
  }

  #will({ clientId, dueAtMs, topic, ...rest }: ArchivedWill): void {
    if (!isValidTopicName(topic)) throw new RangeError('topic: is not a topic name');
    if (dueAtMs !== null) checkInteger(dueAtMs, 1, timeMaxMs, 'dueAtMs');
    const { payload, qos, retain, properties } = rest;
    const will = { topic, payload, qos, retain, properties };
    const [name, mountPoint] = splitName(clientId);
    const bytes = writeWill({ clientId: name, mountPoint, dueAtMs: dueAtMs ?? 0, will });
    const key = this.#willKeys.has(clientId) ? spareWillKey(this.#willKeys.size) : clientId;
    this.#willKeys.add(key);
    this.#put(this.#engine.wills.put(key, bytes), bytes.length);
  }

  #row({ kind, key, value }: ArchivedRow): void {
    const table = this.#engine[`${kind}s`];
    if (table === undefined) throw new RangeError(`kind: this engine stores no ${kind}s`);
    try {
      JSON.parse(value);
    } catch (cause) {
      throw new RangeError('value: is not JSON', { cause });
    }
    const bytes = new TextEncoder().encode(value);
    this.#put(table.put(key, bytes), key.length + bytes.length);
  }

  #progressOf(clientId: string): ArchivedProgress {
    const progress = this.#sessions.get(clientId);
    if (progress === undefined)
      throw new RangeError('clientId: no earlier record defines this session');
    return progress;
  }

  #put(done: Promise<void>, bytes: number): void {
    done.catch(() => {});
    this.#puts.push(done);
    this.#pendingBytes += bytes;
    this.#pendingRecords += 1;
  }

  async #flush(): Promise<void> {
    const puts = this.#puts;
    const settled = Promise.withResolvers<void>();
    this.#puts = [];
    this.#pendingBytes = 0;
    this.#pendingRecords = 0;
    this.#engine.accepts.settle(settled.resolve);
    await Promise.race([Promise.all([...puts, settled.promise]), this.#failed]);
  }
}

function messageOf(record: ArchivedContent, retain: boolean, isQueued = false): Message {
  const { topic, payload, qos, expiresAtMs, properties } = record;
  if (!isValidTopicName(topic)) throw new RangeError('topic: is not a topic name');
  // Jobs and dead letters keep their interval, which counts from their arrival, and have no deadline.
  const hasInterval = properties.messageExpiryInterval !== undefined;
  if (expiresAtMs === null ? hasInterval && !isQueued : !hasInterval) {
    throw new RangeError('expiresAtMs: goes with properties.messageExpiryInterval');
  }
  if (expiresAtMs !== null) checkInteger(expiresAtMs, 1, timeMaxMs, 'expiresAtMs');
  const message = encodeMessage({ topic, payload, qos, retain, properties }, '');
  message.expiresAtMs = expiresAtMs ?? 0;
  return message;
}

function checkInteger(value: number, min: number, max: number, name: string): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  throw new RangeError(`${name}: is ${value}, expected an integer from ${min} to ${max}`);
}

function checkAttributes(json: string): void {
  try {
    Attributes.parse(json);
  } catch {
    throw new RangeError('attributes: expected those of a session in JSON');
  }
}
