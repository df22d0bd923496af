/** Handles UNSUBSCRIBE from a client. */

import { PacketType, parseTopicFilter, ReasonCode, type UnsubscribePacket } from '@godwit/protocol';
import type { Connection } from '../connection/connection.ts';
import { hookClient } from '../hooks/hook-arguments.ts';
import { Work } from '../load/turns.ts';
import { mountFilter } from '../routing/mount-point.ts';
import { rewriteFilter } from '../routing/topic-rules.ts';
import { feedFilter } from '../streams/feed-filter.ts';
import { decode, invalidFilter, requireRoom } from './filter-packets.ts';
import { inParts } from './in-parts.ts';
import type { SubscribeContext } from './subscribe.ts';

export function onUnsubscribe(
  context: SubscribeContext,
  connection: Connection,
): void | Promise<void> {
  const { packetId, filters } = decode(connection) as UnsubscribePacket;
  const removed = filters.map(() => ReasonCode.success);
  requireRoom(connection, { type: PacketType.unsuback, packetId, reasonCodes: removed });
  const reasonCodes: number[] = [];
  return inParts(
    connection,
    filters,
    part => unsubscribe(context, connection, part, reasonCodes),
    () => {
      connection.send({ type: PacketType.unsuback, packetId, reasonCodes });
    },
  );
}

function unsubscribe(
  context: SubscribeContext,
  connection: Connection,
  filters: readonly string[],
  reasonCodes: number[],
): void | Promise<void> {
  const session = connection.session!;
  const { hooks, hookRunner, durability, turns } = context;
  turns.add(filters.length * Work.unsubscribe);
  const removals: Promise<void>[] = [];
  const codes = filters.map(given => {
    const { mountPoint } = connection;
    const plain = mountFilter(mountPoint, given);
    const ruled = rewriteFilter(context.topicRules, given);
    // A stored subscription may be older than the rewrite rule, or outlive the last stream.
    const filter =
      [plain, feedFilter(ruled, mountPoint)].find(one => one && session.subscriptions.get(one)) ??
      mountFilter(mountPoint, ruled);
    if (parseTopicFilter(filter) === null) return invalidFilter(connection, filter);
    const subscription = session.subscriptions.get(filter);
    if (subscription === undefined) return ReasonCode.noSubscriptionExisted;
    session.unsubscribe(subscription);
    if (session.durable !== null) {
      removals.push(durability!.records.removeSubscription(session, filter));
    }
    const { client } = connection;
    hookRunner.watch('onUnsubscribe', client, hooks.onUnsubscribe?.(hookClient(client), filter));
    return ReasonCode.success;
  });
  reasonCodes.push(...codes);
  return removals.length > 0 ? Promise.all(removals).then(() => {}) : undefined;
}
