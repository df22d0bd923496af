/** Passes a published message through the middleware, validates it, and queues it. */
import type { PublishPacket } from '@godwit/protocol/client';
import { call } from './call.ts';
import type { PublishCallOptions, PublishInit, PublishResult, Until } from './call-options.ts';
import { oneOf } from './check.ts';
import type { Outbound } from './engine/outbound.ts';
import type { Session } from './engine/session.ts';
import { PublishError } from './errors.ts';
import { Publication } from './journal/publication.ts';
import { uncopiedBytesMin } from './limits.ts';
import type { Middleware, OutboundMessage, PublishNext } from './middleware/middleware.ts';
import { publishPacket } from './publish-packet.ts';

export class Publisher {
  /** Pending calls, whose messages may still be in the middleware. */
  readonly pending: Set<Promise<PublishResult>> = new Set();
  readonly #session: Session;
  readonly #outbound: Outbound;
  /** The outermost step. */
  readonly #first: PublishNext;

  readonly #hasSteps: boolean;

  constructor(session: Session, outbound: Outbound, use: readonly Middleware[]) {
    this.#session = session;
    this.#outbound = outbound;
    this.#hasSteps = use.some(step => step.publish);
    this.#first = use.reduceRight<PublishNext>(
      (next, step) => (step.publish ? message => step.publish!(message, next) : next),
      message => this.#publish(message),
    );
  }

  publish(
    topic: string,
    payload: Uint8Array | string,
    options: PublishInit & PublishCallOptions,
  ): Promise<PublishResult> {
    const { closeError, version: protocolVersion } = this.#session;
    if (closeError) return Promise.reject(PublishError.from(closeError, 'no'));
    const result = this.#first({ protocolVersion, topic, payload, options });
    if (!this.#hasSteps) return result;
    const settle = (): boolean => this.pending.delete(result);
    this.pending.add(result);
    result.then(settle, settle);
    return result;
  }

  #publish({ topic, payload, options }: OutboundMessage): Promise<PublishResult> {
    const { version, clock, ended, settings } = this.#session;
    const { expiryMs, until = 'acked' } = options;
    let publication: Publication | undefined;
    return call(
      // A message published before `close` may still be sent.
      { clock, closeError: ended },
      options,
      settle => {
        const packet = publishPacket(version, topic, payload, options);
        // An abort or a timeout settles the call while the transport may still hold a large payload.
        if (
          until !== 'acked' ||
          (packet.payload.length >= uncopiedBytesMin && (options.signal || options.timeoutMs))
        ) {
          prepareFor(until, packet, !!settings.session?.store);
        }
        const expiresAt = clock.monotonicMs() + (expiryMs ?? Infinity);
        publication = new Publication(packet, expiresAt, until, settle);
        this.#outbound.add(publication);
      },
      error => {
        const hasSlot = !publication || this.#outbound.withdraw(publication);
        return PublishError.from(error, hasSlot ? 'no' : 'maybe');
      },
    );
  }
}

/**
 * Copies the caller's bytes, because this `publish` may settle while they are still needed.
 * @throws RangeError if `until` is invalid for this message
 */
function prepareFor(until: Until, packet: PublishPacket, hasStore: boolean): void {
  oneOf('until', until, ['acked', 'sent', 'stored']);
  if (until === 'stored' && !(hasStore && packet.qos > 0)) {
    throw new RangeError("until 'stored' needs a store, and QoS 1 or 2");
  }
  packet.payload = new Uint8Array(packet.payload);
  if (packet.properties)
    packet.properties.correlationData &&= new Uint8Array(packet.properties.correlationData);
}
