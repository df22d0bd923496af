/**
 * Decides which part of a reader gets a message. The publisher's home decides for each message, so
 * exactly one part gets it even while the homes' settings differ. See docs/adr/0060-flows-on-every-home.md.
 */
import type { Receiver } from '../../routing/receiver.ts';
import type { Route } from '../../routing/route.ts';
import type { Peer } from '../peers/peer.ts';

/** The first part of a reader, on another home. `Forwarder` sends it the messages that it needs. */
export class RemotePart implements Receiver {
  readonly clientId: string = '\0';
  readonly isRemote: boolean = true;
  readonly isDurable: boolean = true;
  readonly part = 'first' as const;
  readonly readerName: string;
  readonly peer: Peer;
  /** The part is full, and refuses publishers. */
  readonly isFull: boolean;

  constructor(peer: Peer, readerName: string, isFull: boolean) {
    this.peer = peer;
    this.readerName = readerName;
    this.isFull = isFull;
  }

  offer(): void {}

  offerRun(): boolean {
    return false;
  }
}

/** Whether a receiver is a remote part that gets a route's messages, because no local part does. */
export function isNeededPart(receiver: Receiver, route: Route): receiver is RemotePart {
  if (!(receiver instanceof RemotePart)) return false;
  for (const { receiver: own } of route.subscriptions)
    if (own.part === 'other' && own.readerName === receiver.readerName) return false;
  return true;
}

/** The names of the readers whose part on this home takes a route's messages; undefined for none. */
export function localParts({ subscriptions }: Route): string[] | undefined {
  let names: string[] | undefined;
  for (const { receiver } of subscriptions)
    if (receiver.part === 'other') names = [...(names ?? []), receiver.readerName!];
  return names;
}

/**
 * Whether a receiver on this home must skip a message from a peer.
 * @param taken the readers whose part on that peer has the message
 */
export function isOtherPartsMessage({ part, readerName }: Receiver, taken?: string[]): boolean {
  return part === 'other' || taken?.includes(readerName!) === true;
}
