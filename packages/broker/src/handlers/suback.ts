/** Answers a SUBSCRIBE once its subscriptions are durable and known, and then sends their stored messages. */

import { PacketType, type ParsedFilter, type SubscriptionRequest } from '@godwit/protocol';
import type { Connection } from '../connection/connection.ts';
import type { Durability } from '../durable/durability.ts';
import type { Retained } from '../retained/retained.ts';
import type { OtherHomes, RemoteWalk } from '../routing/other-homes.ts';
import type { Subscription, SubscriptionOptions } from '../routing/subscription.ts';
import { retainedWalk } from '../session/retained-feed.ts';
import type { Session } from '../session/session.ts';
import { after, itemsAtOnce } from './in-parts.ts';
import type { FilterMeaning } from './subscribe-decision.ts';

export interface SubackContext {
  readonly retained: Retained;
  readonly homes: OtherHomes | null;
  readonly durability: Durability | null;
}

/** A filter as the broker keeps it: rewritten and mounted. */
export type Request = SubscriptionRequest & FilterMeaning;

/** The filters of one SUBSCRIBE whose retained messages are fetched from other homes ahead. */
const prefetchedMax = 16;

/** A filter of a SUBSCRIBE that was granted. */
export interface Granted {
  readonly request: Request;
  readonly subscription: Subscription<Session>;
  readonly parsed: ParsedFilter;
  /** The subscription's previous options; null if it is new. */
  readonly before: SubscriptionOptions | null;
  /** The disk already has the subscription with these options. */
  readonly isOnRecord: boolean;
  /** The search for retained messages on all homes, if it began before SUBACK and has no feed yet. */
  search?: RemoteWalk | null;
}

/** The results for the filters of a SUBSCRIBE that were handled so far. */
export interface Answers {
  readonly reasonCodes: number[];
  /** Null for a filter that was refused. */
  readonly granted: (Granted | null)[];
  /** The filters as the session keeps them, including refused ones. */
  readonly filters: string[];
  /** The write of the last part's subscriptions. That part's results are missing until it resolves. */
  recording?: Promise<void>;
  /** Why a filter of a stream or a work queue was refused. */
  reasonString?: string | undefined;
}

/** Sends SUBACK when the subscriptions are durable and known, and earlier requests are answered. */
export function answerInOrder(
  context: SubackContext,
  connection: Connection,
  packetId: number,
  bytes: number,
  answers: Answers,
): void {
  const { homes } = context;
  const earlier = connection.openRequests?.answered;
  const answer = (): void | Promise<void> => {
    const waits = recordRepeats(context, connection, answers);
    if (earlier !== undefined) waits.push(earlier);
    if (waits.length === 0) return confirm(context, connection, packetId, answers);
    return Promise.all(waits).then(() => confirm(context, connection, packetId, answers));
  };
  const isAlone = homes === null || homes.isAlone;
  const answering = after(
    answers.recording,
    isAlone ? answer : () => answerInMesh(homes, answers, answer),
  );
  if (answering === undefined) return;
  // Each filter may hold a page of retained messages from every other home.
  const filtersMax = isAlone ? itemsAtOnce : prefetchedMax;
  connection.keepOpen({ filters: answers.filters, bytes, filtersMax }, answering);
}

/** Answers once all homes know the filters and the first retained messages can follow at once. */
async function answerInMesh(
  homes: OtherHomes,
  { granted }: Answers,
  answer: () => void | Promise<void>,
): Promise<void> {
  const first = granted
    .filter(one => one !== null)
    .filter(wantsRetained)
    .slice(0, prefetchedMax);
  for (const one of first) {
    const { receiver, filter } = one.subscription;
    const isKnownTopic = !one.parsed.hasWildcard && isUnchanged(one);
    one.search = homes.searchRetained(filter, () => receiver.advanceRetained(), { isKnownTopic });
  }
  try {
    await Promise.all([homes.filtersKnown(), ...first.map(({ search }) => search?.prefetch())]);
    await answer();
  } finally {
    for (const { search } of first) search?.return();
  }
}

/**
 * A repeated subscription is written only to note that it is owed retained messages.
 * @returns the writes that SUBACK must wait for, including that of the session's own record
 */
function recordRepeats(
  { durability }: SubackContext,
  connection: Connection,
  { granted }: Answers,
): Promise<unknown>[] {
  const { session } = connection;
  if (!session?.isDurable || session.outlet !== connection) return [];
  const saving = durability!.records.saving(session);
  const writes: Promise<unknown>[] = saving === undefined ? [] : [saving];
  for (const one of granted) {
    if (!one?.isOnRecord || !wantsRetained(one) || one.search?.isEmpty) continue;
    if (durability!.mayQueueRetained(one.subscription) && isUnchanged(one))
      writes.push(durability!.subscribe(one.subscription, true));
  }
  return writes;
}

/** A subscription that is repeated with the same options is on record already, even on a full disk. */
export function isUnchanged({ subscription, before }: Granted): boolean {
  const { receiver: session, filter } = subscription;
  return session.subscriptions.get(filter) === subscription && hasOptions(before, subscription);
}

export function hasOptions(
  given: SubscriptionOptions | null,
  wanted: SubscriptionOptions,
): boolean {
  return (
    given?.qos === wanted.qos &&
    given.noLocal === wanted.noLocal &&
    given.retainAsPublished === wanted.retainAsPublished &&
    given.identifier === wanted.identifier
  );
}

function confirm(
  context: SubackContext,
  connection: Connection,
  packetId: number,
  { reasonCodes, granted, reasonString }: Answers,
): void {
  const { session } = connection;
  // The client and its session may have gone while the hook was running.
  if (session === null || session.outlet !== connection) return;
  const userProperties = granted.flatMap(one => one?.request.feed?.granted() ?? []);
  for (const [at, one] of granted.entries())
    if (one?.subscription.isSuspended) userProperties.push(['godwit-suspended', `${at}`]);
  // [MQTT-3.1.2-29]
  const saysMore =
    connection.isMqtt5 &&
    connection.wantsProblemInformation &&
    (reasonString !== undefined || userProperties.length > 0);
  const properties = { ...(reasonString && { reasonString }), userProperties };
  connection.send({
    type: PacketType.suback,
    packetId,
    reasonCodes,
    ...(saysMore && { properties }),
  });
  if (session.outlet !== connection) return;
  for (const one of granted) if (one !== null) sendStored(context, session, one);
}

/**
 * Applies Retain Handling. A shared subscription gets no retained messages (section 4.8.2).
 * [MQTT-3.3.1-9] [MQTT-3.3.1-10] [MQTT-3.3.1-11]
 */
export function wantsRetained(granted: Granted): boolean {
  return !granted.subscription.isSuspended && asksForRetained(granted);
}

/** Like {@link wantsRetained}, but also true for a subscription that is suspended. */
export function asksForRetained({ request, parsed, before }: Granted): boolean {
  if (parsed.share !== null || request.retainHandling === 2 || request.feed) return false;
  return request.retainHandling === 0 || before === null;
}

/** Sends a new subscription its retained messages, or starts its feed from a stream or queue. */
export function sendStored(context: SubackContext, session: Session, granted: Granted): void {
  granted.request.feed?.begin();
  if (!wantsRetained(granted)) return;
  const { request, subscription, parsed } = granted;
  const { retained, homes, durability } = context;
  // A subscription whose record says that it is owed messages needs the feed, which clears that note.
  const isOwed = session.isDurable && !durability!.records.isUpToDate(subscription);
  const isLocal = homes === null || homes.isAlone;
  if (isLocal && !isOwed && !retained.mayMatch(parsed.filter, parsed.hasWildcard)) return;
  if (session.subscriptions.get(request.filter) !== subscription) return;
  const walk = granted.search ?? retainedWalk(session, parsed.filter);
  granted.search = null;
  session.sendRetained(subscription, walk);
}
