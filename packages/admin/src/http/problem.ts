/** HTTP error responses in the format `application/problem+json` (RFC 9457). */

export type ProblemStatus = 400 | 401 | 403 | 404 | 409 | 413 | 415 | 421 | 429 | 500 | 503;

const titles: Readonly<Record<ProblemStatus, string>> = {
  400: 'The request is not valid',
  401: 'A token or a login is needed',
  403: 'This is not allowed',
  404: 'There is no such thing',
  409: 'This is not possible now',
  413: 'The request is too large',
  415: 'The body is not JSON',
  421: 'The request is for another host',
  429: 'Too many requests',
  500: 'The server has a fault',
  503: 'The server cannot do this now',
};

/** Thrown by a route; becomes the answer. */
export class Problem extends Error {
  readonly status: ProblemStatus;
  /** The value of the Retry-After header. */
  readonly #retryAfterSeconds: number | undefined;

  /** @param detail names the problem, the given value and the expected value */
  constructor(status: ProblemStatus, detail: string, retryAfterSeconds?: number) {
    super(detail);
    this.name = 'Problem';
    this.status = status;
    this.#retryAfterSeconds = retryAfterSeconds;
  }

  response(): Response {
    const { status, message } = this;
    const retryAfter = this.#retryAfterSeconds;
    const body = { type: 'about:blank', title: titles[status], status, detail: message };
    const headers = {
      'content-type': 'application/problem+json',
      ...(status === 401 && { 'www-authenticate': 'Bearer' }),
      ...(retryAfter !== undefined && { 'retry-after': `${retryAfter}` }),
    };
    return new Response(JSON.stringify(body), { status, headers });
  }
}
