/** Counts the messages that wait in memory for the disk, so that publishers cannot outrun it. */

export class Unwritten {
  /**
   * Publishers pause when more bytes than this wait for the disk, because these delay every later
   * acknowledgement. Only the simulation changes it.
   */
  static pauseBytes: number = 8 * 1024 * 1024;
  bytes = 0;
  /** The part of the memory budget for messages that wait for the disk. */
  readonly bytesMax: number;
  #room: PromiseWithResolvers<void> | null = null;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** Whether so many bytes wait for the disk that publishers must pause until {@link room} resolves. */
  get isDiskBehind(): boolean {
    return this.bytes > Math.min(this.bytesMax, Unwritten.pauseBytes);
  }

  /** Whether a publisher that cannot pause has run so far ahead that the memory is in danger. */
  get isDiskFarBehind(): boolean {
    return this.bytes > 2 * this.bytesMax;
  }

  /** Resolves when the disk has written enough for paused publishers to go on. */
  room(): Promise<void> {
    this.#room ??= Promise.withResolvers();
    return this.#room.promise;
  }

  written(bytes: number): void {
    this.bytes -= bytes;
    if (this.#room === null || this.isDiskBehind) return;
    this.#room.resolve();
    this.#room = null;
  }
}
