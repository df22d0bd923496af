/**
 * Batches the session's changes for a table. The changes made in one turn of the event loop, or
 * during a write, form the next batch. Each batch costs one promise.
 */

import type { Clock } from '@godwit/runtime';
import { MqttError } from '../errors.ts';
import type { Journal } from '../journal/journal.ts';
import type { Publication } from '../journal/publication.ts';
import { isError } from '../portable.ts';
import {
  awaitedFirst,
  awaiting,
  clientIdKey,
  encodeClientId,
  encodeInflight,
  encodeMessage,
  messageKey,
} from './session-records.ts';
import type { StoreTable } from './store-table.ts';

interface Waiter {
  position: number;
  call(): void;
}

/** DISCONNECT reasons: malformed, protocol error, not authorized, bad topic, size or payload. */
const messageFaults: readonly unknown[] = [0x81, 0x82, 0x87, 0x90, 0x95, 0x99];
const noBytes = new Uint8Array(0);

export class TableJournal implements Journal {
  readonly #table: StoreTable;
  readonly #clock: Clock;
  readonly #onFailure: (error: MqttError) => void;
  #clientId: string | undefined;
  #lastSequence: number;
  /** Changes for the next batch. */
  #pending: Map<number, Uint8Array | null>;
  /** How many changes have been recorded so far; `#stored` counts the durable ones. */
  #recorded: number;
  #stored: number;
  /** Callbacks of `whenStored`, by ascending position. */
  #waiters: Waiter[];
  #isScheduled: boolean;
  #writing: Promise<void> | null;
  #error: MqttError | undefined;

  constructor(
    table: StoreTable,
    clock: Clock,
    clientId: string | undefined,
    lastSequence: number,
    onFailure: (error: MqttError) => void,
  ) {
    this.#table = table;
    this.#clock = clock;
    this.#onFailure = onFailure;
    this.#clientId = clientId;
    this.#lastSequence = lastSequence;
    this.#pending = new Map();
    this.#recorded = 0;
    this.#stored = 0;
    this.#waiters = [];
    this.#isScheduled = false;
    this.#writing = null;
    this.#error = undefined;
  }

  add(publication: Publication): void {
    const { packet, expiresAt } = publication;
    const wallMs = this.#clock.wallMs() + expiresAt - this.#clock.monotonicMs();
    const value = encodeMessage(packet, wallMs);
    this.#lastSequence += 1;
    publication.sequence = this.#lastSequence;
    this.#record(messageKey(publication.sequence), value);
    if (publication.until === 'stored') this.whenStored(() => publication.answer());
  }

  sent(publication: Publication): void {
    const { packet, sequence } = publication;
    if (sequence === 0) return;
    if (packet.qos === 0) this.remove(publication);
    else {
      this.#record(messageKey(sequence) + 1, encodeInflight(awaitedFirst(packet), packet.packetId));
    }
  }

  received({ packet, sequence }: Publication): void {
    if (sequence === 0) return;
    const key = messageKey(sequence);
    this.#record(key, null);
    this.#record(key + 1, encodeInflight(awaiting.pubcomp, packet.packetId));
  }

  unsent({ sequence }: Publication): void {
    if (sequence > 0) this.#record(messageKey(sequence) + 1, null);
  }

  remove(publication: Publication): void {
    if (publication.sequence === 0) return;
    const key = messageKey(publication.sequence);
    publication.sequence = 0;
    // A message added and removed within one batch is never written.
    const isNew = this.#pending.get(key) instanceof Uint8Array;
    this.#record(key, null);
    this.#record(key + 1, null);
    if (!isNew) return;
    this.#pending.delete(key);
    this.#pending.delete(key + 1);
  }

  remember(packetId: number): void {
    this.#record(packetId, noBytes);
  }

  forget(packetId: number): void {
    this.#record(packetId, null);
  }

  name(clientId: string): void {
    if (clientId === this.#clientId) return;
    this.#clientId = clientId;
    this.#record(clientIdKey, encodeClientId(clientId));
  }

  mayBeToBlame({ code, reasonCode }: MqttError): boolean {
    return code === 'server-disconnected' && messageFaults.includes(reasonCode);
  }

  whenStored(call: () => void): void {
    if (this.#stored === this.#recorded) call();
    else this.#waiters.push({ position: this.#recorded, call });
  }

  async close(): Promise<void> {
    while (this.#error === undefined && this.#stored < this.#recorded) {
      this.#write();
      await this.#writing;
    }
    const error = this.#error;
    this.#error ??= new MqttError('closed');
    try {
      await this.#table.close();
    } catch (failure) {
      throw error ?? storeFailed(failure);
    }
    if (error !== undefined) throw error;
  }

  #record(key: number, value: Uint8Array | null): void {
    if (this.#error !== undefined) return;
    this.#pending.set(key, value);
    this.#recorded += 1;
    if (this.#isScheduled || this.#writing !== null) return;
    this.#isScheduled = true;
    this.#clock.defer(() => {
      this.#isScheduled = false;
      this.#write();
    });
  }

  #write(): void {
    if (this.#writing !== null || this.#stored === this.#recorded || this.#error !== undefined)
      return;
    const batch = this.#pending;
    const position = this.#recorded;
    if (batch.size === 0) {
      this.#onStored(position);
      return;
    }
    this.#pending = new Map();
    this.#writing = this.#table.write(batch).then(
      () => this.#onStored(position),
      error => this.#onFailed(error),
    );
  }

  #onStored(position: number): void {
    this.#writing = null;
    this.#stored = position;
    const waiters = this.#waiters;
    let due = 0;
    while (due < waiters.length && waiters[due].position <= position) due += 1;
    for (const { call } of waiters.splice(0, due)) call();
    this.#write();
  }

  #onFailed(cause: unknown): void {
    this.#writing = null;
    this.#error = storeFailed(cause);
    this.#pending.clear();
    this.#waiters = [];
    this.#onFailure(this.#error);
  }
}

/** Wraps a table's error in an `MqttError`. */
export function storeFailed(cause: unknown): MqttError {
  const message = isError(cause) ? cause.message : String(cause);
  return new MqttError('store-failed', message, { cause });
}
