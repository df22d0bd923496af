/**
 * Counts the messages of one client whose acknowledgements wait for the disk. MQTT 3.1 and 3.1.1
 * have no Receive Maximum, so the connection stops reading while there are too many.
 */

export class DiskBacklog {
  readonly #limit: number;
  #count = 0;
  #onRoom: (() => void) | null = null;

  constructor(limit: number) {
    this.#limit = limit;
  }

  get count(): number {
    return this.#count;
  }

  get isOverLimit(): boolean {
    return this.#count > this.#limit;
  }

  add(): void {
    this.#count += 1;
  }

  remove(): void {
    this.#count -= 1;
    if (this.#onRoom === null || this.#count > this.#limit / 2) return;
    this.#onRoom();
    this.#onRoom = null;
  }

  /** Resolves when the backlog has shrunk to half its limit. */
  room(): Promise<void> {
    return new Promise(resolve => {
      this.#onRoom = resolve;
    });
  }
}
