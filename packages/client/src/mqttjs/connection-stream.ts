/**
 * What programs find as `client.stream`: there they hear of the errors of a connection, or cut it.
 * The bytes of it they do not get.
 */
import { MqttError } from '../errors.ts';
import type { ClientStream, Transport } from '../transport.ts';
import { Emitter } from './emitter.ts';

/** Of one attempt, and the connection that it leads to. Emits 'error', then 'close'. */
export class ConnectionStream extends Emitter {
  /** Whether it is over. */
  closed = false;
  readonly #cut: AbortController = new AbortController();
  #stream: ClientStream | undefined;

  /** Opens the connection that this object stands for. */
  async open(transport: Transport, url: URL, signal: AbortSignal): Promise<ClientStream> {
    // React Native has no AbortSignal.any().
    const abort = (): void => this.#cut.abort(signal.reason);
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort, { once: true });
    this.#stream = await transport(url, { signal: this.#cut.signal });
    return this.#stream;
  }

  /** Cuts the connection, or gives up the attempt; the client then makes the next one. */
  destroy(error?: Error): this {
    if (error && !this.closed) this.emit('error', error);
    if (this.#stream) this.#stream.destroy();
    else this.#cut.abort(new MqttError('connection-lost'));
    return this;
  }

  /** As `destroy`, after what was written before. */
  end(): this {
    if (this.#stream) this.#stream.end();
    else this.destroy();
    return this;
  }

  /** To be called when the connection, or the attempt, is over; only the first time counts. */
  finish(error: Error | undefined): void {
    if (this.closed) return;
    this.closed = true;
    if (error) this.emit('error', error);
    this.emit('close');
  }
}
