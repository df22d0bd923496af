/** One direction of a connection. Its steps run in order, also after a hold. */
export class Lane {
  #steps: (() => void)[];
  #holds: number;

  constructor() {
    this.#steps = [];
    this.#holds = 0;
  }

  /** Runs `step` when everything before it has run, at once if it can. */
  push(step: () => void): void {
    this.#steps.push(step);
    this.#run();
  }

  /** Pauses the lane. Each call needs a matching {@link release}. */
  hold(): void {
    this.#holds += 1;
  }

  release(): void {
    this.#holds = Math.max(0, this.#holds - 1);
    this.#run();
  }

  /** Discards all pending steps and holds. */
  open(): void {
    this.#steps = [];
    this.#holds = 0;
  }

  #run(): void {
    while (this.#holds === 0 && this.#steps.length > 0) this.#steps.shift()!();
  }
}
