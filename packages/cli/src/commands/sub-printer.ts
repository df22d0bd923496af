/** Filters and prints the messages of `sub`, and decides when to stop. */
import type { Writable } from 'node:stream';
import type { Message } from '@godwit/client';
import { topicMatchesFilter } from '@godwit/protocol';
import { JoinedOutput } from '../joined-output.ts';

export interface PrinterOptions {
  /** The bytes to print for a message. */
  print(message: Message): Uint8Array;
  /** Gets the topic of each retained message that `filterOut` lets through, printed or not. */
  readonly onRetained?: (topic: string) => void;
  readonly filterOut?: readonly string[];
  readonly skipRetained?: boolean;
  readonly retainedOnly?: boolean;
  /** Number of messages to print before stopping. Default: unlimited. */
  readonly count?: number;
}

export class Printer {
  readonly #output: JoinedOutput;
  readonly #options: PrinterOptions;
  #left: number;

  /** @param onGone called when nobody reads the output any longer */
  constructor(output: Writable, options: PrinterOptions, onGone: () => void) {
    this.#output = new JoinedOutput(output);
    this.#options = options;
    this.#left = options.count ?? Number.POSITIVE_INFINITY;
    output.on('error', onGone);
  }

  /**
   * Takes a message; resolves when the output is ready for more.
   * @returns whether no more messages are wanted
   */
  async take(message: Message): Promise<boolean> {
    const { print, filterOut = [], skipRetained, retainedOnly, onRetained } = this.#options;
    if (this.#left === 0 || this.#output.isGone) return true;
    if (retainedOnly && !message.retain) {
      this.#left = 0;
      return true;
    }
    if (filterOut.some(filter => topicMatchesFilter(message.topic, filter))) return false;
    // An empty message is itself a removal.
    if (onRetained && message.retain && message.payload.length > 0) onRetained(message.topic);
    if (skipRetained && message.retain) return false;
    this.#left -= 1;
    const output = this.#output;
    // A message is written before it is acknowledged.
    const isUrgent = message.qos !== 0 || this.#left === 0;
    const waiting = output.write(print(message)) ?? (isUrgent ? output.flush() : undefined);
    if (waiting !== undefined) await waiting;
    return this.#left === 0;
  }
}
