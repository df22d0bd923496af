/** Searches the messages of a stored session, which have to be read from the log. */
import type { AcceptLog } from '@godwit/storage';
import { EntryView } from '../format/entry-view.ts';
import type { Message } from '../message/message.ts';
import type { StoredDelivery } from '../session/delivery.ts';
import type { QueueOwner } from '../session/session-queue.ts';
import type { DeliveryList } from './delivery-list.ts';

/** Upper bound on the messages that are read before other work gets a turn. */
const readAtOnce = 256;

/** Whether a message passes `test`. Rejects if the log no longer has a message. */
export async function someStored(
  session: QueueOwner,
  waiting: DeliveryList,
  log: AcceptLog,
  test: (message: Message) => boolean,
  includesInflight: boolean,
): Promise<boolean> {
  const positions: number[] = [];
  if (includesInflight)
    session.outbound.inOrder((_, __, one) => positions.push((one as StoredDelivery).at));
  waiting.forEach((_, at) => {
    positions.push(at);
  });
  const entry = new EntryView();
  for (const [count, at] of positions.entries()) {
    if (count % readAtOnce === 0)
      await new Promise<void>(next => session.context.clock.defer(next));
    if (at === 0) continue;
    entry.read(await log.read(at));
    entry.readMessage();
    if (test(entry.message)) return true;
  }
  return false;
}
