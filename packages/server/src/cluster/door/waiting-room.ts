/** Holds connections until they have sent something and can be passed on. Bounded in size and time. */
import type { Clock, Timer } from '@godwit/runtime';
import type { ByteStream } from '@godwit/transport';
import { PeekedStream } from '../../listeners/peeked-stream.ts';

const waitMs = 10_000;

interface Guest {
  readonly stream: ByteStream;
  readonly timer: Timer;
  /** Tries to pass the connection on; null until it has sent something. */
  pass: (() => void) | null;
}

export class WaitingRoom {
  readonly #clock: Clock;
  readonly #sizeMax: number;
  readonly #onEvict: () => void;
  readonly #guests = new Set<Guest>();

  /** @param sizeMax one more connection closes the oldest */
  constructor(clock: Clock, sizeMax: number, onEvict: () => void) {
    this.#clock = clock;
    this.#sizeMax = sizeMax;
    this.#onEvict = onEvict;
  }

  /** @param pass takes the connection, or returns false to keep it waiting until `retry` */
  add(stream: ByteStream, pass: (fresh: ByteStream, first: Buffer) => boolean): void {
    const [oldest] = this.#guests;
    if (this.#guests.size >= this.#sizeMax) this.#evict(oldest);
    const timer = this.#clock.after(waitMs, () => this.#evict(guest));
    const guest: Guest = { stream, timer, pass: null };
    this.#guests.add(guest);
    const fresh = new PeekedStream(stream);
    const onInput = (first: Buffer): void => {
      guest.pass = () => {
        if (pass(fresh, first)) this.#remove(guest);
      };
      guest.pass();
    };
    fresh.watch(onInput, () => this.#remove(guest));
  }

  retry(): void {
    for (const guest of this.#guests) guest.pass?.();
  }

  close(): void {
    for (const guest of this.#guests) this.#evict(guest);
  }

  #evict(guest: Guest): void {
    this.#remove(guest);
    guest.stream.destroy();
    this.#onEvict();
  }

  #remove(guest: Guest): void {
    guest.timer.cancel();
    this.#guests.delete(guest);
  }
}
