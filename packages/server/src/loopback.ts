/** Recognizes loopback addresses and local clients. */
import type { ClientInfo } from '@godwit/broker';

/** Whether `address` is a loopback IP address or `localhost`. */
export function isLoopback(address: string): boolean {
  return /^(::ffff:)?127\.\d+\.\d+\.\d+$/i.test(address) || /^(::1|localhost)$/i.test(address);
}

/** Whether a client runs on this machine, and is not just forwarded by a proxy that does. */
export function isLocalClient({ remoteAddress, claimedAddress }: ClientInfo): boolean {
  if (claimedAddress !== undefined) return false;
  return remoteAddress.startsWith('unix:') || isLoopback(remoteAddress);
}
