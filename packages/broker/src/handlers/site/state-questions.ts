/**
 * Lets a site compare its retained values with the centre's, without sending the values. A trusted user
 * offers `godwit-state` in CONNECT, and CONNACK answers with the largest SUBSCRIBE in bytes. The site
 * then asks with a SUBSCRIBE to `$godwit/state`, which subscribes to nothing. Each user property
 * `godwit-state` of that packet is a question, and SUBACK has one answer for each:
 *
 *     check FILTER   ok
 *     sum FILTER     ok SUM       the sum of all matching values; `busy` while older messages are unsent
 *     have ENTRIES   ok           notes values that the site has, in base64: two checksums for each
 *     differ FILTER  ok BITS      a set bit is an entry whose topic has another value; no value counts as an empty one
 *     send FILTER    ok BITS      sends the other values; a set bit is an entry whose topic has no value
 *     gone FILTER    ok BITS      a set bit is an entry whose topic was deleted since; such an entry has
 *                                 the value's age in seconds in place of the second checksum
 *     age TOPIC      ok SECONDS   the time since the second in which the value was set; `ok` alone if unknown,
 *                                 or `gone SECONDS VIA` with the age and the loop mark of its deletion
 *
 * The session must be subscribed to FILTER or TOPIC, so the access rules apply. Otherwise the answer
 * is `unknown`, or `forbidden` for a suspended subscription. docs/adr/0038-sites.md has the reasons.
 */
import { crc32 } from 'node:zlib';
import { PacketType, type SubscribePacket, type UserProperty } from '@godwit/protocol';
import type { Connection } from '../../connection/connection.ts';
import type { Message } from '../../message/message.ts';
import { type Deletion, walkDeletions } from '../../publishing/deletions.ts';
import { type WalkContext, walkRetained } from '../../publishing/walk-retained.ts';
import { mountFilter } from '../../routing/mount-point.ts';
import type { RetainedWalk } from '../../routing/other-homes.ts';
import type { Subscription } from '../../routing/subscription.ts';
import { retainedWalk } from '../../session/retained-feed.ts';
import type { Session } from '../../session/session.ts';

export const stateProperty = 'godwit-state';
const stateFilter = '$godwit/state';
/** Upper bound on the entries that are noted for one connection. */
const entriesMax = 100_000;
/** Upper bound on the questions that are answered in one SUBACK. */
const questionsMax = 8;
/** A feed passes over this many values that the site has in one step. */
const skipsAtOnce = 64;

/** The checksum of a value's topic, and that of its topic and payload. */
type Entry = readonly [topic: number, value: number];

/** The connections that may ask, each with the entries that it has noted. */
const askers = new WeakMap<Connection, Entry[]>();

export function allowStateQuestions(connection: Connection): void {
  askers.set(connection, []);
}

export function isStateQuestion(connection: Connection, packet: SubscribePacket): boolean {
  const { subscriptions } = packet;
  return (
    subscriptions.length === 1 && subscriptions[0].filter === stateFilter && askers.has(connection)
  );
}

/** Sends SUBACK once earlier requests and all questions of the packet are answered. @param bytes its size */
export function answerStateQuestions(
  context: WalkContext,
  connection: Connection,
  { packetId, properties }: SubscribePacket,
  bytes: number,
): void {
  const questions = (properties?.userProperties ?? []).filter(([name]) => name === stateProperty);
  const earlier = connection.openRequests?.answered;
  const answerAll = async (): Promise<void> => {
    await earlier;
    const userProperties: UserProperty[] = [];
    for (const [, question] of questions.slice(0, questionsMax)) {
      if (!isAttached(connection)) return;
      userProperties.push([stateProperty, await answer(context, connection, question)]);
    }
    if (!isAttached(connection)) return;
    const reasonCodes = [0];
    connection.send({
      type: PacketType.suback,
      packetId,
      reasonCodes,
      properties: { userProperties },
    });
  };
  const request = { filters: [stateFilter], bytes, filtersMax: 1 };
  connection.keepOpen(request, answerAll());
}

async function answer(
  context: WalkContext,
  connection: Connection,
  question: string,
): Promise<string> {
  const [verb] = question.split(' ', 1);
  const subject = question.slice(verb.length + 1);
  if (verb === 'have') return noteEntries(askers.get(connection)!, Buffer.from(subject, 'base64'));
  const subscription = connection.session!.subscriptions.get(
    mountFilter(connection.mountPoint, subject),
  );
  if (subscription === undefined) return 'unknown';
  if (subscription.isSuspended) return 'forbidden';
  if (verb === 'check') return 'ok';
  if (verb === 'sum') return await sumOf(context, connection, subscription);
  if (verb === 'send') return await sendOthers(context, connection, subscription);
  if (verb === 'differ') return await differing(context, connection, subscription);
  if (verb === 'gone') return await goneSince(context, connection, subscription);
  return verb === 'age' ? await ageOf(context, connection, subscription) : 'unknown';
}

function noteEntries(entries: Entry[], bytes: Buffer): string {
  for (let at = 0; at + 8 <= bytes.length && entries.length < entriesMax; at += 8)
    entries.push([bytes.readUInt32BE(at), bytes.readUInt32BE(at + 4)]);
  return 'ok';
}

async function sumOf(
  context: WalkContext,
  connection: Connection,
  subscription: Subscription<Session>,
): Promise<string> {
  const { receiver: session } = subscription;
  // A message from the outage that follows the comparison would bring an older value back.
  const isBehind = session.room === 0 || session.fedTopics(subscription) !== null;
  if (isBehind || context.homes?.catchingUp) return 'busy';
  let sum = 0;
  const isWhole = await visitValues(context, connection, subscription, message => {
    const [topic, value] = entryOf(connection, message);
    // CRC-32 is linear, so a plain sum could stay the same when two topics swap their values.
    sum += Math.imul(value ^ (value >>> 15), topic | 1) >>> 0;
  });
  return isWhole ? `ok ${sum}` : 'busy';
}

async function sendOthers(
  context: WalkContext,
  connection: Connection,
  subscription: Subscription<Session>,
): Promise<string> {
  const entries = askers.get(connection)!.splice(0);
  const absent = new Set(entries.map(([topic]) => topic));
  const isWhole = await visitValues(context, connection, subscription, message =>
    absent.delete(entryOf(connection, message)[0]),
  );
  if (!isWhole || !isAttached(connection)) return 'busy';
  const known = new Map(entries);
  const isKnown = (message: Message): boolean => {
    const [topic, value] = entryOf(connection, message);
    return known.get(topic) === value;
  };
  const { receiver: session, filter } = subscription;
  session.sendRetained(subscription, without(retainedWalk(session, filter), isKnown));
  return `ok ${bitsOf(entries, ([topic]) => absent.has(topic))}`;
}

async function differing(
  context: WalkContext,
  connection: Connection,
  subscription: Subscription<Session>,
): Promise<string> {
  const entries = askers.get(connection)!.splice(0);
  // The checksum of a topic and an empty payload is that of the topic.
  const values = new Map(entries.map(([topic]) => [topic, topic]));
  const isWhole = await visitValues(context, connection, subscription, message => {
    const [topic, value] = entryOf(connection, message);
    if (values.has(topic)) values.set(topic, value);
  });
  return isWhole
    ? `ok ${bitsOf(entries, ([topic, value]) => values.get(topic) !== value)}`
    : 'busy';
}

async function goneSince(
  context: WalkContext,
  connection: Connection,
  { filter }: Subscription<Session>,
): Promise<string> {
  const entries = askers.get(connection)!.splice(0);
  const nowMs = context.clock.calendarMs();
  const agesMs = new Map<number, number>();
  const note = ({ topic, atMs }: Deletion): void =>
    void agesMs.set(crc32(topic.slice(connection.mountPoint.length)), nowMs - atMs);
  if (!(await walkDeletions(context, filter, note, whileServed(connection)))) return 'busy';
  return `ok ${bitsOf(entries, ([topic, seconds]) => (agesMs.get(topic) ?? Infinity) <= 1000 * seconds)}`;
}

/** One bit for each entry, in base64. */
function bitsOf(entries: readonly Entry[], isSet: (entry: Entry) => boolean): string {
  const bits = Buffer.alloc(Math.ceil(entries.length / 8));
  for (const [at, entry] of entries.entries()) if (isSet(entry)) bits[at >> 3] |= 1 << (at & 7);
  return bits.toString('base64');
}

async function ageOf(
  context: WalkContext,
  connection: Connection,
  subscription: Subscription<Session>,
): Promise<string> {
  const secondsSince = (atMs: number): string =>
    (Math.max(0, context.clock.calendarMs() - atMs) / 1000).toFixed(3);
  let text: string | undefined;
  const isWhole = await visitValues(context, connection, subscription, ({ retainedAtSeconds }) => {
    text = retainedAtSeconds === 0 ? 'ok' : `ok ${secondsSince(1000 * retainedAtSeconds)}`;
  });
  const note = ({ atMs, via }: Deletion): void => {
    text = `gone ${secondsSince(atMs)} ${via}`;
  };
  if (isWhole && text === undefined)
    await walkDeletions(context, subscription.filter, note, whileServed(connection));
  return text ?? 'ok';
}

/** @returns false if a home is down, or the connection has ended */
function visitValues(
  context: WalkContext,
  connection: Connection,
  { filter }: Subscription<Session>,
  visit: (message: Message) => void,
): Promise<boolean> {
  return walkRetained(context, filter, visit, whileServed(connection));
}

function whileServed(connection: Connection): (isBlocked: boolean) => boolean {
  return isBlocked => !isBlocked && isAttached(connection);
}

/** The walk without the messages for which `isLeftOut` holds. */
function without(walk: RetainedWalk, isLeftOut: (message: Message) => boolean): RetainedWalk {
  return {
    next() {
      for (let count = 0; count < skipsAtOnce; count += 1) {
        const step = walk.next();
        const { done, value } = step;
        if (done || value === null || typeof value === 'string' || !isLeftOut(value)) return step;
      }
      return { done: false, value: null };
    },
    return: () => walk.return(),
    again: () => walk.again?.(),
    pastTopics: () => walk.pastTopics?.() ?? [],
  };
}

function entryOf({ mountPoint }: Connection, message: Message): Entry {
  const topic = crc32(message.topic.slice(mountPoint.length));
  return [topic, crc32(message.payload, topic)];
}

function isAttached(connection: Connection): boolean {
  return connection.session?.outlet === connection;
}
