/** The acknowledgement of one message, answered once by each subscription that it went to. */

/** Stands in for a reason code: send no acknowledgement. It outranks every real code. */
export const abandoned = 0x100;

export class Receipt {
  declare readonly packetId: number;
  declare readonly qos: 1 | 2;
  /** The highest that was answered. */
  reasonCode = 0;
  /** The message came on this connection. */
  isHere = false;
  /** The server has its PUBACK or PUBREC. */
  isSent = false;
  /** The server may mean another message by this identifier. */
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

  /** One more has to answer. */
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
