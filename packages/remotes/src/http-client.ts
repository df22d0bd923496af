/** Sends HTTP requests to one server over persistent connections. It follows no redirects. */
import * as http from 'node:http';
import * as https from 'node:https';
import { httpAgent } from '@godwit/transport/internal';
import { securedUrl } from './connecting.ts';
import type { RemoteConfig } from './remote.ts';
import { RemoteError } from './remote-error.ts';
import { withoutSecrets } from './secrets.ts';
import { type Waiter, withTimeout } from './waiting.ts';

/** A longer response is cut off. */
const responseBytesMax = 2 * 1024 ** 2;
/** A body is written in pieces of this size, so that a slow upload does not count as silence. */
const pieceBytes = 64 * 1024;

export interface HttpRequest {
  readonly method: string;
  /** Path and query, sent exactly as given. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: Buffer;
}

export class HttpClient {
  readonly #origin: string;
  readonly #protocol: typeof http | typeof https;
  readonly #agent: http.Agent;
  readonly #flow: Waiter;
  /** The bodies of all open requests, which share the line. */
  #openBytes = 0;
  /** The open requests, the oldest first, each with the function that starts its timeout again. */
  readonly #open = new Map<http.ClientRequest, () => void>();
  #isClosed = false;

  constructor(address: URL, { tls, proxy }: Pick<RemoteConfig, 'tls' | 'proxy'>, flow: Waiter) {
    const url = securedUrl({ tls }, address);
    this.#origin = url.origin;
    this.#protocol = url.protocol === 'https:' ? https : http;
    this.#agent = httpAgent(url.protocol, proxy, tls);
    this.#flow = flow;
  }

  async send({ body, ...options }: HttpRequest): Promise<HttpResponse> {
    const headers = { 'User-Agent': 'Godwit', ...options.headers, 'Content-Length': body.length };
    while (!this.#isClosed) {
      const request = this.#protocol.request(this.#origin, {
        ...options,
        headers,
        agent: this.#agent,
      });
      this.#openBytes += body.length;
      try {
        return await withTimeout(
          this.#flow,
          onProgress => this.#exchange(request, body, onProgress),
          () => this.#openBytes,
        );
      } catch (error) {
        request.destroy();
        // The server may have closed an idle connection just as it was used again.
        if (!(request.reusedSocket && isReset(error))) throw error;
      } finally {
        this.#openBytes -= body.length;
        this.#open.delete(request);
      }
    }
    throw new RemoteError('down', 'the connection was closed');
  }

  close(): void {
    this.#isClosed = true;
    this.#agent.destroy();
  }

  /** An answer is progress for the later requests, which may have waited behind it on the line. */
  async #exchange(
    request: http.ClientRequest,
    body: Uint8Array,
    onProgress: () => void,
  ): Promise<HttpResponse> {
    this.#open.set(request, onProgress);
    const response = await exchange(request, body, onProgress);
    let isLater = false;
    for (const [other, progress] of this.#open) {
      if (isLater) progress();
      isLater ||= other === request;
    }
    return response;
  }
}

/** Hides a request's token in an error response, which may repeat it. */
export function withoutToken(response: HttpResponse, token?: string): HttpResponse {
  if (response.status < 300 || token === undefined) return response;
  return { ...response, body: Buffer.from(withoutSecrets(`${response.body}`, [token])) };
}

/** Whether the server closed the connection instead of answering. */
export function isReset(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'ECONNRESET' || code === 'EPIPE';
}

async function exchange(
  request: http.ClientRequest,
  body: Uint8Array,
  onProgress: () => void,
): Promise<HttpResponse> {
  const writeFrom = (start: number): void => {
    const end = start + pieceBytes;
    onProgress();
    if (end >= body.length) request.end(body.subarray(start));
    else request.write(body.subarray(start, end), error => error ?? writeFrom(end));
  };
  const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
    request.on('response', resolve).on('error', reject);
    writeFrom(0);
  });
  const chunks: Buffer[] = [];
  let bytes = 0;
  if (response.statusCode === 407)
    throw new RemoteError('failed', 'the proxy refuses the user name or password (HTTP 407)');
  for await (const chunk of response) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > responseBytesMax) break;
  }
  return { status: response.statusCode!, headers: response.headers, body: Buffer.concat(chunks) };
}
