/** Tells whether a received message has expired since it arrived, wherever it has waited in the client. */
import type { PublishPacket } from '@godwit/protocol/client';
import type { Clock } from '@godwit/runtime';

/** The user property of a QoS 2 request that its sender had to resend after its expiry. */
export const expiredMark = 'godwit-expired';

/** The expiry check of each received packet with a Message Expiry Interval, and of its messages. */
export const expiryChecks: WeakMap<object, () => boolean> = new WeakMap();

export function startLifetime(packet: PublishPacket, clock: Pick<Clock, 'monotonicMs'>): void {
  const { properties, dup } = packet;
  const seconds = properties?.messageExpiryInterval;
  if (seconds === undefined) return;
  // A server must resend even an expired message. At a first delivery, 0 means less than a second.
  const isOver =
    (dup && seconds === 0) || properties!.userProperties?.some(([name]) => name === expiredMark);
  const endsAt = clock.monotonicMs() + (seconds || 1) * 1000;
  expiryChecks.set(packet, () => isOver || clock.monotonicMs() >= endsAt);
}

export function hasExpired(message: object): boolean {
  return expiryChecks.get(message)?.() === true;
}
