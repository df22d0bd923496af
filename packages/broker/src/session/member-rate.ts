/** How fast a member of a shared subscription works. Only the strategy `balanced` measures this. */

/** A member that could not take a moved message gets no other for this long. */
const restSeconds = 60;

export class MemberRate {
  /** The messages that the member has acknowledged in the present second. */
  acknowledged = 0;
  offlineSeconds = 0;
  #recent = 0;
  #restSeconds = 0;

  /** The messages that the member has lately acknowledged in a second. */
  get perSecond(): number {
    return Math.max(this.acknowledged, this.#recent);
  }

  get hasDeclined(): boolean {
    return this.#restSeconds > 0;
  }

  /** The member has sent a moved message back, for example because it has no right to the topic. */
  declined(): void {
    this.#restSeconds = restSeconds;
  }

  /** Call this once a second. An idle member keeps its rate, because it had no chance to show it. */
  sample(isConnected: boolean, isIdle: boolean): void {
    const kept = isConnected && isIdle ? this.#recent : this.#recent >> 1;
    this.#recent = Math.max(kept, this.acknowledged);
    this.acknowledged = 0;
    this.offlineSeconds = isConnected ? 0 : this.offlineSeconds + 1;
    if (this.#restSeconds > 0) this.#restSeconds -= 1;
  }
}
