/** Passes a published message through the middleware, validates it, and queues it. */
import type { PublishPacket } from '@godwit/protocol/client';
import { call } from './call.ts';
import type { PublishResult, Until } from './call-options.ts';
import { oneOf } from './check.ts';
import type { Outbound } from './engine/outbound.ts';
import type { Session } from './engine/session.ts';
import { PublishError } from './errors.ts';
import { Publication } from './journal/publication.ts';
import { uncopiedBytesMin } from './limits.ts';
import type { Middleware, PublishNext } from './middleware/middleware.ts';
import { publishPacket } from './publish-packet.ts';

/** @param pending collects the unsettled calls, if there is middleware that may delay them */
export function publisher(
  session: Session,
  outbound: Outbound,
  use: readonly Middleware[],
  pending: Set<Promise<PublishResult>>,
): PublishNext {
  const enqueue: PublishNext = ({ topic, payload, options }) => {
    const { expiryMs, until = 'acked' } = options;
    let publication: Publication | undefined;
    return call(
      // A message published before `close` may still be sent.
      { clock: session.clock, closeError: session.ended },
      options,
      settle => {
        const packet = publishPacket(session.version, topic, payload, options);
        // An abort or a timeout settles the call while the transport may still hold a large payload.
        if (
          until !== 'acked' ||
          (packet.payload.length >= uncopiedBytesMin && (options.signal || options.timeoutMs))
        ) {
          prepareFor(until, packet, !!session.settings.session?.store);
        }
        const expiresAt = session.clock.monotonicMs() + (expiryMs ?? Infinity);
        publication = new Publication(packet, expiresAt, until, settle);
        outbound.add(publication);
      },
      error => {
        const isUnsent = !publication || outbound.withdraw(publication);
        return PublishError.from(error, isUnsent ? 'no' : 'maybe');
      },
    );
  };
  const first = use.reduceRight<PublishNext>(
    (next, step) => (step.publish ? message => step.publish!(message, next) : next),
    enqueue,
  );
  if (first === enqueue) return enqueue;
  return message => {
    const result = first(message);
    const settle = (): boolean => pending.delete(result);
    pending.add(result);
    result.then(settle, settle);
    return result;
  };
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
