/** Builds a session's progress mark while its messages are read from an archive. */

import { type OutboundProgress, writeProgress } from '../format/progress-mark.ts';
import { homeOwner, readerOwner } from '../format/session-record.ts';
import { storedInflightMax } from '../session/session-store.ts';
import type { ArchivedSession } from './archive-record.ts';

const packetIdMax = 65_535;
/** A work queue runs at most this many jobs ahead of its oldest unfinished job. */
const finishedSpanMax = 10_000;
const numberMax = 2 ** 48 - 1;

export class ArchivedProgress {
  /** The session's number. */
  readonly number: number;
  /** The record is that of another home. */
  readonly isHome: boolean;
  readonly #hopUpTo: number;
  readonly #sentUpTo: number;
  readonly #received: readonly number[];
  readonly #inbound: readonly number[];
  /** Numbers of the messages in flight, including those that wait for PUBREL. */
  readonly #flight: Set<number>;
  readonly #finished: OutboundProgress['done'];
  readonly #leads: OutboundProgress['leads'];
  #lastNumber: number;

  /** @throws RangeError if the session's record is inconsistent */
  constructor(
    number: number,
    { sentUpTo, received, inbound, owner, hopUpTo = 0, finished = [], leads }: ArchivedSession,
  ) {
    this.isHome = owner === homeOwner;
    this.#hopUpTo = hopUpTo;
    this.number = number;
    this.#sentUpTo = sentUpTo;
    this.#received = received;
    this.#inbound = inbound;
    this.#flight = new Set();
    this.#lastNumber = 0;
    if (!Number.isInteger(sentUpTo) || sentUpTo < 0 || sentUpTo > numberMax) {
      throw new RangeError(`sentUpTo: is ${sentUpTo}, expected an integer from 0 to ${numberMax}`);
    }
    this.#finished = finished;
    this.#leads = leads;
    if (owner !== readerOwner && (finished.length > 0 || leads !== undefined)) {
      throw new RangeError('finished, leads: only a stream or work queue has these');
    }
    checkAscending('finished', finished.flat(), sentUpTo + 1, sentUpTo + finishedSpanMax);
    checkAscending('leads', leads?.map(([first]) => first) ?? [], 1, numberMax);
    if (
      finished.length > finishedSpanMax / 2 ||
      (leads !== undefined && !(leads.length >= 1 && leads.length <= 64))
    ) {
      throw new RangeError('finished, leads: expected at most 5,000 ranges, and 1 to 64 leads');
    }
    for (const each of received) {
      if (each > sentUpTo) throw new RangeError(`received: ${each} was not sent`);
      this.#checkFlight(each, 'received');
      this.#flight.add(each);
    }
    if (new Set(inbound).size < inbound.length)
      throw new RangeError('inbound: has a duplicate packet identifier');
    for (const packetId of inbound) {
      if (Number.isInteger(packetId) && packetId >= 1 && packetId <= packetIdMax) continue;
      throw new RangeError(`inbound: is ${packetId}, expected an integer from 1 to ${packetIdMax}`);
    }
  }

  /** The session has no progress to store. */
  get isFresh(): boolean {
    return (
      this.#sentUpTo === 0 &&
      this.#inbound.length === 0 &&
      this.#hopUpTo === 0 &&
      this.#finished.length === 0 &&
      this.#leads === undefined
    );
  }

  /** Adds a message. @throws RangeError unless it may have this number */
  add(number: number): void {
    if (!Number.isInteger(number) || number < 1 || number > numberMax) {
      throw new RangeError(`number: is ${number}, expected an integer from 1 to ${numberMax}`);
    }
    if (number <= this.#lastNumber) {
      throw new RangeError(`number: ${number} comes after ${this.#lastNumber}`);
    }
    if (number <= this.#sentUpTo) this.#checkFlight(number, 'number');
    this.#lastNumber = number;
    if (number <= this.#sentUpTo) this.#flight.add(number);
  }

  /** Writes the mark. @returns its length */
  write(into: Uint8Array): number {
    const flight = [...this.#flight].sort((a, b) => a - b);
    const sentUpTo = this.#sentUpTo;
    const doneUpTo = flight.length === 0 ? sentUpTo : flight[0] - 1;
    const done: [number, number][] = [];
    let next = doneUpTo + 1;
    for (const number of flight) {
      if (number > next) done.push([next, number - 1]);
      next = number + 1;
    }
    if (next <= sentUpTo) done.push([next, sentUpTo]);
    return writeProgress(into, {
      doneUpTo,
      sentUpTo,
      droppedUpTo: sentUpTo,
      done: [...done, ...this.#finished],
      leads: this.#leads,
      received: this.#received,
      inboundAt: 0,
      inbound: this.#inbound,
      hopUpTo: this.#hopUpTo,
    });
  }

  #checkFlight(number: number, field: string): void {
    // Packet identifiers are unique only within this window.
    if (!Number.isInteger(number) || number < 1 || number <= this.#sentUpTo - packetIdMax) {
      throw new RangeError(`${field}: ${number} cannot be in flight with ${this.#sentUpTo}`);
    }
    if (this.#flight.has(number)) throw new RangeError(`${field}: ${number} is there twice`);
    if (this.#flight.size >= storedInflightMax) {
      throw new RangeError(`${field}: more than ${storedInflightMax} messages are in flight`);
    }
  }
}

function checkAscending(field: string, numbers: readonly number[], min: number, max: number): void {
  if (
    numbers.every((one, i) => Number.isInteger(one) && one >= (numbers[i - 1] ?? min) && one <= max)
  )
    return;
  throw new RangeError(`${field}: expected ascending integers from ${min} to ${max}`);
}
