/** Groups the queued messages of moving sessions by their entry in the accept log. */
import { durableOf } from '../../durable/durable-session.ts';
import type { StoredDelivery } from '../../session/delivery.ts';
import type { Session } from '../../session/session.ts';

/** One session's delivery of an entry's message. */
export interface Queued {
  readonly session: Session;
  readonly number: number;
  readonly place: number;
  readonly isInFlight: boolean;
}

type Entry = readonly [at: number, deliveries: readonly Queued[]];

/** No further session joins a group that has this many deliveries, which bounds the memory. */
const deliveriesMax = 100_000;

/**
 * Yields the entries that the sessions still hold, in the order of each session's queue.
 * @param copiedUpTo for each session, the number of the last delivery to leave out
 */
export function* queuedEntries(copiedUpTo: ReadonlyMap<Session, number>): Generator<Entry> {
  const entries = new Map<number, Queued[]>();
  let count = 0;
  for (const [session, after] of copiedUpTo) {
    const { queue } = durableOf(session)!;
    if (session.load === 0 || queue.nextNumber === after + 1) continue;
    const note = (number: number, at: number, place: number, isInFlight: boolean): void => {
      if (number <= after || at === 0) return;
      const delivery = { session, number, place, isInFlight };
      if (entries.has(at)) entries.get(at)!.push(delivery);
      else entries.set(at, [delivery]);
      count += 1;
    };
    for (const { number, at, place } of inFlightOf(session)) note(number, at, place, true);
    queue.waiting.forEach((number, at, place) => void note(number, at, place, false));
    if (count < deliveriesMax) continue;
    yield* oldestFirst(entries);
    entries.clear();
    count = 0;
  }
  yield* oldestFirst(entries);
}

function inFlightOf(session: Session): StoredDelivery[] {
  if (session.inflightMessages === 0) return [];
  const found: StoredDelivery[] = [];
  session.outbound.inOrder((_id, _state, delivery) => void found.push(delivery as StoredDelivery));
  return found.sort((a, b) => a.number - b.number);
}

function* oldestFirst(entries: ReadonlyMap<number, readonly Queued[]>): Generator<Entry> {
  for (const at of Float64Array.from(entries.keys()).sort()) {
    const held = entries.get(at)!.filter(isHeld);
    if (held.length > 0) yield [at, held];
  }
}

/** False if the session has ended meanwhile, or its full queue has dropped the delivery. */
function isHeld({ session, number, isInFlight }: Queued): boolean {
  const { isOver, queue } = durableOf(session)!;
  return !isOver && (isInFlight || (queue.waiting.length > 0 && number >= queue.waiting.number));
}
