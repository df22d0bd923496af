/**
 * Gives a stored queue's oldest shared messages to other members. The queue forgets a message only
 * after its copy is durable, so a crash may repeat the message but cannot lose it.
 */
import type { AcceptLog } from '@godwit/storage';
import { EntryView } from '../format/entry-view.ts';
import type { StoredDelivery } from '../session/delivery.ts';
import type { BacklogMove, QueueOwner } from '../session/session-queue.ts';
import type { DeliveryList } from './delivery-list.ts';
import { isSharedPlace, offsetOf, packetIdOf, qosOf } from './stored-delivery.ts';

/** @param release records that a delivery has ended, and releases its entry */
export async function passOnStored(
  move: BacklogMove,
  session: QueueOwner,
  waiting: DeliveryList,
  log: AcceptLog,
  release: (delivery: StoredDelivery) => void,
): Promise<void> {
  // During each wait, a message may be acknowledged, expire, or end with its session.
  const isWaiting = ({ number }: StoredDelivery): boolean =>
    waiting.length > 0 && waiting.number <= number;
  const isInflight = (one: StoredDelivery): boolean =>
    session.inflightMessages > 0 && session.outbound.messageOf(packetIdOf(one.number)) === one;
  const entry = new EntryView();
  const given: StoredDelivery[] = [];
  const give = async (one: StoredDelivery, isHere: typeof isWaiting): Promise<boolean> => {
    if (!isSharedPlace(one.place) || qosOf(one.place) !== 1 || !isHere(one)) return false;
    entry.read(await log.read(one.at));
    entry.targetAt(offsetOf(one.place));
    entry.readMessage();
    const isGiven = isHere(one) && !entry.isQos0 && move.give(entry.message.copy(), entry.share!);
    if (isGiven) given.push(one);
    return isGiven;
  };

  const inflight: StoredDelivery[] = [];
  if (move.includesInflight)
    session.outbound.inOrder((_, __, one) => inflight.push(one as StoredDelivery));
  for (const one of inflight) await give(one, isInflight);
  // A session's mark cannot record a gap among its unsent messages, so they leave from the front.
  for (const one of waiting.first(move.messagesMax)) if (!(await give(one, isWaiting))) break;
  if (given.length === 0 || !(await move.stored())) return;
  for (const one of given) {
    if (isInflight(one)) session.outbound.release(packetIdOf(one.number));
    else if (isWaiting(one)) waiting.shift();
    else continue;
    release(one);
  }
}
