/** A subscriber that takes only so many bytes a second, and then lets its connection fill up. */
import type { Clock, Timer } from '@godwit/runtime';
import type { ClientLink, LinkOwner } from './client-link.ts';

const stepMs = 100;

export class SlowReader implements LinkOwner {
  readonly isSender = false;
  /** Messages it got. */
  received: number;
  /** Whether the server has ended the connection. */
  isCut: boolean;
  readonly #link: ClientLink;
  readonly #stepBytes: number;
  readonly #clock: Clock;
  /** Bytes that may be read before the next pause; below zero after a large chunk. */
  #allowance: number;
  #timer: Timer;

  constructor(link: ClientLink, bytesPerSecond: number, clock: Clock) {
    this.received = 0;
    this.isCut = false;
    this.#link = link;
    this.#stepBytes = (bytesPerSecond * stepMs) / 1000;
    this.#clock = clock;
    this.#allowance = 0;
    this.#timer = clock.after(stepMs, () => this.#step());
    link.owner = this;
    link.onRead = bytes => this.#read(bytes);
    link.pause();
  }

  /** Reads no more, and does not notice what happens to the connection. */
  stop(): void {
    this.#timer.cancel();
    this.#link.owner = null;
  }

  onPublish(): void {
    this.received += 1;
  }

  onAcknowledged(): void {}

  onPong(): void {}

  onFlush(): void {}

  onClosed(): void {
    this.isCut = true;
    this.#timer.cancel();
  }

  #read(bytes: number): void {
    this.#allowance -= bytes;
    if (this.#allowance <= 0) this.#link.pause();
  }

  #step(): void {
    this.#allowance = Math.min(this.#stepBytes, this.#allowance + this.#stepBytes);
    if (this.#allowance > 0) this.#link.resume();
    this.#timer = this.#clock.after(stepMs, () => this.#step());
  }
}
