/**
 * With many homes, a message meets a subscription when it arrives at the subscriber's home.
 * The model therefore draws its conclusions once the message must be there.
 */

/** After this long without a fault between the homes, every earlier message has arrived. */
const crossingMs = 3000;

export class Transit {
  readonly #wallMs: () => number;
  readonly hasHops: boolean;
  #disturbedMs = 0;
  readonly #waiting: { sinceMs: number; conclude: (wasQuiet: boolean) => void }[] = [];

  constructor(wallMs: () => number, hasHops: boolean) {
    this.#wallMs = wallMs;
    this.hasHops = hasHops;
  }

  /**
   * Calls `conclude` when all messages so far have arrived; at once for a single broker. It learns
   * whether the homes have been without faults since well before this call.
   */
  after(conclude: (wasQuiet: boolean) => void): void {
    if (this.hasHops) this.#waiting.push({ sinceMs: this.#wallMs(), conclude });
    else conclude(true);
  }

  /** @param isQuiet whether messages could cross freely since the last call */
  observe(isQuiet: boolean): void {
    if (!isQuiet) this.#disturbedMs = this.#wallMs();
    const limitMs = this.#wallMs() - crossingMs;
    if (this.#disturbedMs > limitMs) return;
    while (this.#waiting[0]?.sinceMs <= limitMs) {
      const { sinceMs, conclude } = this.#waiting.shift()!;
      conclude(this.#disturbedMs < sinceMs - crossingMs);
    }
  }

  /** At the end of a run everything must have arrived, whatever the homes say about their links. */
  finish(): void {
    for (const { conclude } of this.#waiting.splice(0)) conclude(false);
  }
}
