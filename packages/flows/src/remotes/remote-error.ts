/** The error of a target or source. Its kind tells the flow what to do next. */

/**
 * - `down`: repeat the whole batch later. Errors of other classes count as `down`.
 * - `failed`: like `down`, but a person has to act: wrong password, missing table or package.
 * - `refused`: at least one record will never be accepted. The connection is still usable.
 */
export type RemoteErrorKind = 'down' | 'failed' | 'refused';

export class RemoteError extends Error {
  override readonly name: string = 'RemoteError';
  readonly kind: RemoteErrorKind;
  /** The shortest pause before the next attempt, if the remote asked for one; otherwise 0. */
  readonly retryAfterMs: number;

  constructor(kind: RemoteErrorKind, message: string, retryAfterMs = 0) {
    super(message);
    this.kind = kind;
    this.retryAfterMs = retryAfterMs;
  }
}
