/** Finds a worker that holds many jobs while another has none. Only a window of its own cures that. */
import type { Session } from '../session/session.ts';
import type { Roster } from './roster.ts';

/** A worker may hold this many jobs without a problem. It is Mosquitto's default window. */
const harmlessJobsMax = 20;

/** The connected worker on this home that holds the most jobs beside an idle worker, if one does. */
export function hoarderOf({ local, remote }: Roster): Session | undefined {
  if (![...local, ...remote].some(({ receiver }) => receiver.isConnected && receiver.load === 0))
    return undefined;
  let most: Session | undefined;
  for (const { receiver } of local) {
    const session = receiver as Session;
    const { inflightMessages, isConnected, worker } = session;
    if (!isConnected || worker?.isChosen) continue;
    const heldMax = Math.max(harmlessJobsMax, worker?.perSecond ?? 0, most?.inflightMessages ?? 0);
    if (inflightMessages > heldMax) most = session;
  }
  return most;
}
