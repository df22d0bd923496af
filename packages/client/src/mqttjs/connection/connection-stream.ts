/**
 * `client.stream`: reports a connection's errors and can cut it. It gives no access to the bytes.
 */

import { MqttError } from '../../errors.ts';
import type { ClientStream, Transport } from '../../network/transport.ts';
import { abortWith } from '../../portable.ts';
import { Emitter } from '../emitter.ts';

/** One attempt and the connection that results. Emits 'error', then 'close'. */
export class ConnectionStream extends Emitter {
  closed = false;
  /** The address of the attempt, after `transformWsUrl`. */
  url: string | undefined;
  readonly #cut: AbortController = new AbortController();
  #stream: ClientStream | undefined;

  /** Opens the connection. */
  async open(transport: Transport, url: URL, signal: AbortSignal): Promise<ClientStream> {
    this.url = url.href;
    // React Native has no AbortSignal.any().
    const abort = (): void => abortWith(this.#cut, signal.reason);
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort, { once: true });
    this.#stream = await transport(url, { signal: this.#cut.signal });
    return this.#stream;
  }

  /** Cuts the connection, or gives up the attempt; the client then makes the next one. */
  destroy(error?: Error): this {
    if (error && !this.closed) this.emit('error', error);
    if (this.#stream) this.#stream.destroy();
    else abortWith(this.#cut, new MqttError('connection-lost'));
    return this;
  }

  /** Like `destroy`, but first sends the bytes already written. */
  end(): this {
    if (this.#stream) this.#stream.end();
    else this.destroy();
    return this;
  }

  /** Reports the end of the connection or attempt. Later calls do nothing. */
  finish(error: Error | undefined): void {
    if (this.closed) return;
    this.closed = true;
    if (error) this.emit('error', error);
    this.emit('close');
  }
}
