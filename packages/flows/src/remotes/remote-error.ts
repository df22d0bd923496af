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

/** Returns the innermost errors of `error`, following `errors` and `cause`. */
export function rootCauses(error: unknown): Error[] {
  if (!(error instanceof Error)) return [new Error(String(error))];
  if (error instanceof AggregateError && error.errors.length > 0) {
    return error.errors.filter(Boolean).flatMap(rootCauses);
  }
  return error.cause instanceof Error ? rootCauses(error.cause) : [error];
}

/** Classifies an error of the network: a bad certificate is `failed`, everything else `down`. */
export function toRemoteError(error: unknown): RemoteError {
  if (error instanceof RemoteError) return error;
  const causes: NodeJS.ErrnoException[] = rootCauses(error);
  const isTls = causes.some(({ code }) => /CERT|^UNABLE_TO_|^ERR_O?SSL_/.test(String(code)));
  const messages = new Set(causes.map(explain));
  return new RemoteError(isTls ? 'failed' : 'down', [...messages].join('; '));
}

function explain({ message }: Error): string {
  return /wrong version number|packet length too long/.test(message)
    ? 'the server does not speak TLS on this port; a remote with ca, cert or key always uses TLS'
    : message.trim();
}
