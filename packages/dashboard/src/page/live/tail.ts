/** Keeps a filter's latest messages and throttles screen updates. */
import type { Message } from '@godwit/client';
import { systemClock } from '@godwit/runtime';
import { type ReadonlySignal, signal } from '@preact/signals';
import { follow } from './mqtt.ts';

export interface TailMessage {
  /** The message's sequence number. */
  readonly number: number;
  readonly atMs: number;
  readonly message: Message;
}

const keptMax = 500;

export class Tail {
  readonly #messages = signal<readonly TailMessage[]>([]);
  readonly #count = signal(0);
  readonly #error = signal<string | undefined>(undefined);
  readonly #isOpen = signal(false);
  readonly #filter: string;
  /** Messages received since the last render, oldest first. */
  #fresh: TailMessage[] = [];
  #number = 0;
  #isDue = false;
  #isOver = false;
  #stop: (() => void) | undefined;

  constructor(filter: string) {
    this.#filter = filter;
  }

  /** The newest first, at most 500. */
  get messages(): ReadonlySignal<readonly TailMessage[]> {
    return this.#messages;
  }

  /** Total number of messages received. */
  get count(): ReadonlySignal<number> {
    return this.#count;
  }

  /** Whether the broker has granted the filter. */
  get isOpen(): ReadonlySignal<boolean> {
    return this.#isOpen;
  }

  get error(): ReadonlySignal<string | undefined> {
    return this.#error;
  }

  async start(): Promise<void> {
    try {
      const stop = await follow(this.#filter, message => this.#take(message));
      if (this.#isOver) stop();
      this.#stop = stop;
      this.#isOpen.value = true;
    } catch (error) {
      this.#error.value = (error as Error).message;
    }
  }

  stop(): void {
    this.#isOver = true;
    this.#isOpen.value = false;
    this.#stop?.();
  }

  #take(message: Message): void {
    this.#number += 1;
    this.#fresh.push({ number: this.#number, atMs: systemClock.wallMs(), message });
    if (this.#fresh.length > 2 * keptMax) this.#fresh = this.#fresh.slice(-keptMax);
    if (this.#isDue) return;
    this.#isDue = true;
    requestAnimationFrame(() => {
      this.#isDue = false;
      const fresh = this.#fresh.toReversed();
      this.#fresh = [];
      this.#messages.value = [...fresh, ...this.#messages.peek()].slice(0, keptMax);
      this.#count.value = this.#number;
    });
  }
}
