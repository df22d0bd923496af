/** What a nats-server says about another member of one of its Raft groups. */
import { hash } from 'node:crypto';

export interface PeerInfo {
  readonly name: string;
  /** Identifies the server even when no other server remembers its name. */
  readonly peer?: string;
  readonly current: boolean;
  readonly offline?: boolean;
  /** The member is assigned, but has not joined yet. */
  readonly pending?: boolean;
  /** Nanoseconds since the member was heard; 0 if it never was. */
  readonly active?: number;
}

const silentNs = 5e9;
const digits = '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';

/** The `peer` of a server with this name: eight bytes of its SHA-256, each as a digit of base 62. */
export function peerOf(name: string): string {
  const bytes = hash('sha256', name, 'buffer').subarray(0, 8);
  return Array.from(bytes, byte => digits[byte % digits.length]).join('');
}

/** A killed server is marked as offline only after minutes, so its silence counts too. */
export function isAbsent({ offline = false, current, active = 0 }: PeerInfo): boolean {
  return offline || (!current && active > silentNs);
}
