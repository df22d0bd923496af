/**
 * The retained QoS 0 values that a full log has refused. Nobody was promised that they are stored, so
 * they are served from memory, and each topic's newest value is stored when there is room again.
 * They go through the log behind all older messages that waited, so an older value never wins.
 */
import type { MemoryBudget } from '../load/memory-budget.ts';
import { encodeMessage } from '../message/encode-message.ts';
import type { Message } from '../message/message.ts';
import type { Retained } from '../retained/retained.ts';
import type { ForeignValue, OtherHomes } from '../routing/other-homes.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import { Accepted, type Acceptor } from './acceptor.ts';

interface UnstoredContext {
  readonly clock: SteadyClock;
  readonly memory: MemoryBudget;
  readonly retained: Retained;
  readonly homes: OtherHomes | null;
}

interface UnstoredValue {
  readonly serial: number;
  readonly bytes: number;
  /** Null if this home's retained store has the value. */
  readonly foreign: ForeignValue | null;
}

/** Estimated memory of a topic's row, without the topic. */
const rowBytes = 128;
/** The rows may take this part of the memory budget, up to `rowsBytesMax`. */
const budgetFraction = 1 / 16;
const rowsBytesMax = 64 * 1024 * 1024;
/** The values are stored in steps of about this size, each after the previous one is durable. */
const stepBytes = 1024 * 1024;

export class UnstoredValues {
  /** Counts the values that were noted, so that a caller can ask for later ones. */
  serial = 0;
  readonly #values = new Map<string, UnstoredValue>();
  readonly #context: UnstoredContext;
  readonly #acceptor: Acceptor;
  readonly #isFull: () => boolean;
  #bytes = 0;
  /** A step is scheduled, or waits for the disk. */
  #isStoring = false;

  constructor(context: UnstoredContext, acceptor: Acceptor, isFull: () => boolean) {
    this.#context = context;
    this.#acceptor = acceptor;
    this.#isFull = isFull;
  }

  /** Notes that a topic's newest value, or its removal, is not stored. @returns false at the bound */
  add(topic: string, foreign: ForeignValue | null = null): boolean {
    const bytes = rowBytes + topic.length + (foreign?.message.size ?? 0);
    const total = this.#bytes + bytes - (this.#values.get(topic)?.bytes ?? 0);
    if (total > Math.min(rowsBytesMax, this.#context.memory.bytes * budgetFraction)) return false;
    this.#bytes = total;
    this.serial += 1;
    this.#values.set(topic, { serial: this.serial, bytes, foreign });
    return true;
  }

  /** Forgets a topic, because the log has taken a newer value. */
  delete(topic: string): void {
    if (this.#values.size === 0) return;
    this.#bytes -= this.#values.get(topic)?.bytes ?? 0;
    this.#values.delete(topic);
  }

  /** Whether the topic has got an unstored value since {@link serial} had this count. */
  isNewerThan(topic: string, serial: number): boolean {
    return (this.#values.get(topic)?.serial ?? 0) > serial;
  }

  /** Starts storing the values, after the messages that wait for room have had their turn. */
  storeSoon(): void {
    if (this.#values.size === 0 || this.#isStoring) return;
    this.#isStoring = true;
    const { clock, homes } = this.#context;
    const goOn = (): void => {
      this.#isStoring = false;
      if (!this.#isFull() && !this.#acceptor.hasFailed) this.storeSoon();
    };
    clock.defer(() => {
      if (this.store(stepBytes)) this.#acceptor.afterDurable(goOn);
      else homes!.afterPause(goOn);
    });
  }

  /** Offers about `bytesMax` of the values to the log. @returns false if a move between homes forbids it */
  store(bytesMax: number): boolean {
    let bytes = 0;
    for (const [topic, { foreign }] of this.#values) {
      if (this.#isFull() || this.#acceptor.hasFailed || bytes >= bytesMax) break;
      if (this.#context.homes?.isHeld({ topic, qos: 0, retain: true })) return false;
      const message = foreign?.message ?? this.#current(topic);
      this.#acceptor.begin(message);
      foreign?.enqueue();
      if (this.#acceptor.commitLate(message, foreign === null) === Accepted.refused) break;
      this.delete(topic);
      bytes += rowBytes + message.size;
    }
    return true;
  }

  #current(topic: string): Message {
    const removal = { topic, payload: new Uint8Array(0), qos: 0, retain: true } as const;
    return this.#context.retained.get(topic) ?? encodeMessage(removal, '');
  }
}
