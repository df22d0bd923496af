/** Handles UNSUBSCRIBE from a client. */

import { PacketType, parseTopicFilter, ReasonCode, type UnsubscribePacket } from '@godwit/protocol';
import type { Connection } from '../connection/connection.ts';
import { Phase } from '../connection/phase.ts';
import type { GroupTable } from '../groups/group-table.ts';
import { hookClient } from '../hooks/hook-arguments.ts';
import { Work } from '../load/turns.ts';
import { mountFilter } from '../routing/mount-point.ts';
import type { Subscription } from '../routing/subscription.ts';
import { rewriteFilter } from '../routing/topic-rules.ts';
import type { Session } from '../session/session.ts';
import { feedFilter } from '../streams/feed-filter.ts';
import {
  afterWait,
  callOffEnd,
  decode,
  invalidFilter,
  packetBytes,
  postponedEnds,
  requireRoom,
} from './filter-packets.ts';
import { after, inParts, itemsAtOnce } from './in-parts.ts';
import type { SubscribeContext } from './subscribe.ts';

export interface UnsubscribeContext extends SubscribeContext {
  readonly groups: GroupTable;
}

/** The results for the filters of an UNSUBSCRIBE that were handled so far. */
interface Answers {
  readonly reasonCodes: number[];
  /** The filters as the session keeps them. */
  readonly filters: string[];
  /** The writes that UNSUBACK must wait for. */
  readonly removals: Promise<void>[];
  /** The wait for the other homes' messages, which all parts of the packet share. */
  received?: Promise<boolean> | undefined;
  /** Resolves when the subscriptions that wait for their messages are removed. */
  postponed?: Promise<void>;
}

export function onUnsubscribe(
  context: UnsubscribeContext,
  connection: Connection,
): void | Promise<void> {
  const { packetId, filters } = decode(connection) as UnsubscribePacket;
  const removed = filters.map(() => ReasonCode.success);
  requireRoom(connection, { type: PacketType.unsuback, packetId, reasonCodes: removed });
  const bytes = packetBytes(connection);
  const answers: Answers = { reasonCodes: [], filters: [], removals: [] };
  const answer = (): void => {
    connection.send({ type: PacketType.unsuback, packetId, reasonCodes: answers.reasonCodes });
  };
  const handlePart = (part: readonly string[]): void | Promise<void> => {
    const handled = unsubscribe(context, connection, part, answers);
    return filters.length > itemsAtOnce ? after(handled, () => answers.postponed) : handled;
  };
  return inParts(connection, filters, handlePart, () => {
    const earlier = connection.openRequests?.answered;
    const answering = after(answers.postponed, () => {
      if (earlier === undefined && answers.removals.length === 0) return answer();
      return Promise.all([earlier, ...answers.removals]).then(answer);
    });
    if (answering === undefined) return;
    connection.keepOpen({ filters: answers.filters, bytes, filtersMax: itemsAtOnce }, answering);
  });
}

/** The filter under which the session keeps the subscription that a client names. */
function keptFilter(
  { topicRules }: SubscribeContext,
  { mountPoint, session }: Connection,
  given: string,
): string {
  const plain = mountFilter(mountPoint, given);
  const ruled = rewriteFilter(topicRules, given);
  // A stored subscription may be older than the rewrite rule, or outlive the last stream.
  return (
    [plain, feedFilter(ruled, mountPoint)].find(one => one && session!.subscriptions.get(one)) ??
    mountFilter(mountPoint, ruled)
  );
}

function unsubscribe(
  context: UnsubscribeContext,
  connection: Connection,
  filters: readonly string[],
  answers: Answers,
): void | Promise<void> {
  const open = connection.openRequests;
  if (open !== null && filters.some(given => open.has(keptFilter(context, connection, given)))) {
    return afterWait(connection, open.answered, () =>
      unsubscribe(context, connection, filters, answers),
    );
  }
  const { subscriptions } = connection.session!;
  context.turns.add(filters.length * Work.unsubscribe);
  const owed: Subscription<Session>[] = [];
  const codes = filters.map(given => {
    const filter = keptFilter(context, connection, given);
    answers.filters.push(filter);
    if (parseTopicFilter(filter) === null) return invalidFilter(connection, filter);
    const subscription = subscriptions.get(filter);
    if (subscription === undefined || owed.includes(subscription))
      return ReasonCode.noSubscriptionExisted;
    if (mayBeOwed(context, subscription)) owed.push(subscription);
    else remove(context, connection, subscription, answers);
    return ReasonCode.success;
  });
  answers.reasonCodes.push(...codes);
  if (owed.length > 0) answers.postponed = removeLater(context, connection, owed, answers);
  return undefined;
}

/** Whether another home or a group's backlog may hold an acknowledged message that a subscription must get. */
function mayBeOwed(
  { homes, groups }: UnsubscribeContext,
  subscription: Subscription<Session>,
): boolean {
  const { qos, receiver: session } = subscription;
  if (postponedEnds.has(subscription) || groups.dependsOn(subscription)) return true;
  // A stream or a work queue keeps its messages without the subscription.
  if (homes === null || homes.isAlone || session.feeds?.of(subscription)) return false;
  return homes.catchingUp !== null || qos > 0;
}

/** Removes subscriptions once they have the messages that they are owed, even if the client has left. */
async function removeLater(
  context: UnsubscribeContext,
  connection: Connection,
  subscriptions: readonly Subscription<Session>[],
  answers: Answers,
): Promise<void> {
  const { homes, groups } = context;
  const isOwn = (one: Subscription): boolean => postponedEnds.get(one) === answers;
  for (const subscription of subscriptions) postponedEnds.set(subscription, answers);
  answers.received ??= homes?.messagesReceived();
  const isRunning = (await answers.received) !== false;
  // A stop or a move has disconnected the client before its UNSUBACK, and must not lose messages.
  const isCalledOff = (): boolean =>
    connection.phase !== Phase.open &&
    !(isRunning && homes?.serves(connection.client.clientId) !== false);
  const end = async (subscription: Subscription<Session>): Promise<void> => {
    if (isOwn(subscription) && !isCalledOff() && groups.dependsOn(subscription))
      await connection.lookAheadDuring(groups.leave(subscription));
    if (!isOwn(subscription)) return;
    if (isCalledOff()) return callOffEnd(subscription);
    postponedEnds.delete(subscription);
    remove(context, connection, subscription, answers);
  };
  await Promise.all(subscriptions.map(end));
}

function remove(
  { groups, durability, hooks, hookRunner }: UnsubscribeContext,
  { client }: Connection,
  subscription: Subscription<Session>,
  { removals }: Answers,
): void {
  const { receiver: session, filter } = subscription;
  if (session.subscriptions.get(filter) !== subscription) return;
  session.unsubscribe(subscription);
  void groups.returnUnsent(subscription);
  if (session.durable !== null) {
    const { records } = durability!;
    // The record of a refused subscription blocks the messages that it has collected.
    const removal = subscription.isRefused
      ? records.withdrawSubscription(subscription)
      : records.removeSubscription(session, filter);
    // Nobody waits for the removal if the connection ends before the packet's last part.
    removal.catch(() => {});
    removals.push(removal);
  }
  if (subscription.isRefused) session.forgetWithdrawn();
  hookRunner.watch('onUnsubscribe', client, hooks.onUnsubscribe?.(hookClient(client), filter));
}
