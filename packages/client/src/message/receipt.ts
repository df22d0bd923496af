/** The pending acknowledgement of one message. Each subscription that got it answers once. */

/** Stands in for a reason code: send no acknowledgement. It outranks every real code. */
export const abandoned = 0x100;

export class Receipt {
  declare readonly packetId: number;
  declare readonly qos: 1 | 2;
  /** The highest reason code among the answers. */
  reasonCode = 0;
  /** Whether the message counts against the Receive Maximum of the current connection. */
  hasSlot = false;
  /** Whether PUBACK or PUBREC has been sent. */
  isSent = false;
  /** Whether the server may have reused the identifier for another message. */
  isDoubtful = false;
  #awaited = 1;
  readonly #onAnswered: () => void;

  constructor(packetId: number, qos: 1 | 2, onAnswered: () => void) {
    this.packetId = packetId;
    this.qos = qos;
    this.#onAnswered = onAnswered;
  }

  get isAnswered(): boolean {
    return this.#awaited === 0;
  }

  /** Waits for one more answer. */
  share(): this {
    this.#awaited += 1;
    return this;
  }

  answer(reasonCode: number): void {
    this.#awaited -= 1;
    this.reasonCode = Math.max(this.reasonCode, reasonCode);
    if (this.#awaited === 0) this.#onAnswered();
  }
}
