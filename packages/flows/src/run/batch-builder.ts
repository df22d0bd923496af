/** Turns queued messages into records for the target, dead letters and counts. */
import type { ReadBatch } from '@godwit/broker';
import type { Clock } from '@godwit/runtime';
import type { FlowRecord, Position } from '../remotes/remote.ts';
import { isDeletion, type Rule, type Sent } from '../rules/rule.ts';
import { digest, type Throttle } from '../rules/throttle.ts';
import type { DeadLetter, Start } from './flow-port.ts';
import type { LoopMarks } from './loop-marks.ts';
import { messageAt, type QueuedMessage } from './queued-message.ts';

export interface BuiltRecord extends FlowRecord {
  readonly message: QueuedMessage;
}

export interface Batch {
  readonly records: BuiltRecord[];
  /** Records that an earlier connection has written already. */
  readonly present: BuiltRecord[];
  readonly dead: DeadLetter[];
  filtered: number;
  loop: number;
  /** The position of the last message. */
  upTo: Position;
}

/** The parts of a flow that outlive its connections. */
export interface RuleParts {
  readonly rule: Rule;
  readonly throttle: Throttle;
  readonly marks: LoopMarks;
  readonly clock: Clock;
}

export function deadLetter(message: QueuedMessage, key: string, reason: string): DeadLetter {
  const { number, origin, timeMs, packet } = message;
  return { number, origin, timeMs, key: digest(key), reason, packet };
}

/** Builds the batches of one connection. */
export class BatchBuilder {
  readonly #parts: RuleParts;
  readonly #start: Start;
  /** The target's position when the connection began; null if it is of another epoch. */
  readonly #stored: Position | null;
  readonly #keepsPositions: boolean;
  #position: Position;

  constructor(parts: RuleParts, start: Start, stored: Position | null | undefined) {
    this.#parts = parts;
    this.#start = start;
    this.#stored = stored?.epoch === start.epoch ? stored : null;
    this.#keepsPositions = stored !== undefined;
    this.#position = { epoch: start.epoch, number: 0, timeMs: 0 };
  }

  /** Whether the target had everything up to this position when the connection began. */
  isStored({ number, timeMs }: Position): boolean {
    return this.#stored !== null && number <= this.#stored.number && timeMs <= this.#stored.timeMs;
  }

  build(parts: readonly ReadBatch[]): Batch {
    const { epoch, buried } = this.#start;
    const batch: Batch = {
      records: [],
      present: [],
      dead: [],
      filtered: 0,
      loop: 0,
      upTo: this.#position,
    };
    for (const part of parts) {
      for (let i = 0; i < part.numbers.length; i += 1) {
        const number = part.numbers[i];
        // Without positions the time is the message's own, so a repeat has the same id.
        const timeMs = Math.max(part.timesMs[i], this.#latestMs(number));
        this.#position = { epoch, number, timeMs };
        if (!buried.has(number)) this.#add(batch, messageAt(part, i));
      }
    }
    batch.upTo = this.#position;
    return batch;
  }

  /** The latest arrival before message `number`, for a target that keeps positions. */
  #latestMs(number: number): number {
    if (!this.#keepsPositions) return 0;
    const stored = this.#stored;
    return Math.max(
      this.#position.timeMs,
      stored !== null && number > stored.number ? stored.timeMs : 0,
    );
  }

  #add(batch: Batch, message: QueuedMessage): void {
    const { rule, marks } = this.#parts;
    const verdict = marks.hasReturned(message.properties) ? null : rule.apply(message);
    if (verdict === null) batch.loop += 1;
    else if (verdict.result === 'sent') this.#send(batch, message, verdict);
    else if (verdict.result === 'filtered') batch.filtered += 1;
    else batch.dead.push(deadLetter(message, rule.keyOf(message), verdict.reason));
  }

  #send(batch: Batch, message: QueuedMessage, sent: Sent): void {
    const { rule, marks } = this.#parts;
    const { topic, retain } = message;
    const { place, key, payload } = sent;
    const secondsLeft = this.#secondsLeft(message);
    if (marks.isEcho(message.properties, place)) batch.loop += 1;
    else if ((secondsLeft === 0 && rule.isTopic) || !this.#passes(message, sent))
      batch.filtered += 1;
    else {
      const marked = marks.mark(sent.properties, topic);
      const properties =
        secondsLeft === null ? marked : { ...marked, messageExpiryInterval: secondsLeft };
      const position = this.#position;
      const list = this.isStored(position) ? batch.present : batch.records;
      list.push({ topic, place, key, payload, retain, properties, position, message });
    }
  }

  /** Retries and deletions are never throttled. */
  #passes(message: QueuedMessage, { key, changed }: Sent): boolean {
    const { throttle } = this.#parts;
    if (message.origin !== message.number) return true;
    if (!isDeletion(message)) return throttle.passes(message.number, key, changed, message.timeMs);
    throttle.forget(key);
    return true;
  }

  #secondsLeft({ properties, timeMs }: QueuedMessage): number | null {
    const seconds = properties.messageExpiryInterval;
    if (seconds === undefined) return null;
    const waitedMs = Math.max(0, this.#parts.clock.wallMs() - timeMs);
    return Math.max(0, seconds - Math.floor(waitedMs / 1000));
  }
}
