/**
 * The SUBSCRIBE and UNSUBSCRIBE packets of one client whose answers wait for the disk or for other
 * homes. The connection handles further such packets meanwhile, so that they share the wait. The
 * answers leave in the order of the requests.
 */
import { type FrameReader, PacketType } from '@godwit/protocol';

/** Upper bound on the bytes of the open requests. The last request may exceed it. */
const bytesMax = 16_384;

export interface OpenRequest {
  /** The request's filters as the session keeps them. */
  readonly filters: readonly string[];
  /** The size of the packet. */
  readonly bytes: number;
  /** No further request is handled once the open ones have this many filters. */
  readonly filtersMax: number;
}

export class OpenRequests {
  /** Resolves when the newest request is answered, or has ended the connection. Never rejects. */
  answered: Promise<void> = Promise.resolve();
  readonly #filters = new Set<string>();
  #filterCount = 0;
  #bytes = 0;
  #isFull = false;

  add({ filters, bytes, filtersMax }: OpenRequest, answered: Promise<void>): void {
    this.answered = answered;
    for (const filter of filters) this.#filters.add(filter);
    this.#filterCount += filters.length;
    this.#bytes += bytes;
    this.#isFull = this.#filterCount >= filtersMax || this.#bytes >= bytesMax;
  }

  /** Whether an open request names this filter. Another request for it must wait for the answers. */
  has(filter: string): boolean {
    return this.#filters.has(filter);
  }

  /** Whether the reader's next packet must wait for the answers. False if none has begun to arrive. */
  holdsUpNext(reader: FrameReader): boolean {
    if (reader.isEmpty) return false;
    const type = (reader.carriedBytes > 0 ? reader.carried : reader.rest)[0] >> 4;
    // A PUBACK gets no answer, and may stand between requests whose retained messages have arrived.
    if (type === PacketType.puback) return false;
    return this.#isFull || (type !== PacketType.subscribe && type !== PacketType.unsubscribe);
  }
}
