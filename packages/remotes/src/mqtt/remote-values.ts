/** Finds out what a remote broker has for some topics: their values, and at a centre also their ages and deletions. */
import type { Client } from '@godwit/client';
import type { UserProperty } from '@godwit/protocol';
import type { Clock } from '@godwit/runtime';
import type { FlowRecord } from '../remote.ts';
import { retainedTopics } from './retained-topics.ts';
import { isSealOf, type Mark, marksOf, senderOf, viaProperty } from './site-marks.ts';
import { type Age, answersQuestions, askAges, questionRoomOf } from './state-questions.ts';

export interface RemoteValue {
  readonly topic: string;
  /** Empty for a deleted value. */
  readonly payload: Uint8Array;
  readonly userProperties: Iterable<UserProperty>;
  /** The earliest monotonic time at which it can have been set or deleted; NaN if unknown. */
  readonly setAtMs: number;
  /** The latest monotonic time at which it can have been set or deleted; NaN if unknown. */
  readonly setByMs: number;
}

/** The centre is not asked for the age of a longer topic. */
const topicBytesMax = 1000;

/** Whether the question for the topic's age fits a request. One that is too large would end the connection. */
export function isAskable(client: Client, topic: string): boolean {
  const bytesMax = Math.min(topicBytesMax, (questionRoomOf(client) ?? Infinity) / 8 - 24);
  return Buffer.byteLength(topic) <= bytesMax;
}

/** Like `retainedTopics`. */
export async function remoteValues(
  client: Client,
  clock: Clock,
  topics: readonly string[],
): Promise<Map<string, RemoteValue>> {
  const ages = new Map<string, Age & { readonly askedAtMs: number; readonly waitedMs: number }>();
  const found = await retainedTopics(client, topics, async all => {
    if (!answersQuestions(client)) return;
    const [some, askedAtMs] = [all.filter(topic => isAskable(client, topic)), clock.monotonicMs()];
    for (const [at, age] of (await askAges(client, some)).entries())
      ages.set(some[at], { ...age, askedAtMs, waitedMs: clock.monotonicMs() - askedAtMs });
  });
  const values = new Map<string, RemoteValue>();
  for (const topic of topics) {
    const { ageMs = Number.NaN, askedAtMs = 0, waitedMs = 0, deletedVia } = ages.get(topic) ?? {};
    const message = found.get(topic);
    if (message === undefined && deletedVia === undefined) continue;
    const { payload = new Uint8Array(), userProperties = [[viaProperty, deletedVia!] as const] } =
      message ?? {};
    const setAtMs = askedAtMs - ageMs;
    // The centre knows only the second of a value.
    values.set(topic, {
      topic,
      payload,
      userProperties,
      setAtMs,
      setByMs: setAtMs + waitedMs + 1000,
    });
  }
  return values;
}

/** The mark of a centre's value, if the site that now sends `record` has sent it. */
export function ownMarkOf(
  value: RemoteValue | undefined,
  { properties }: FlowRecord,
): Mark | undefined {
  const mark = marksOf(value?.userProperties).at(-1);
  const own = marksOf(properties.userProperties).at(-1);
  if (mark === undefined || own === undefined || senderOf(mark) !== senderOf(own)) return undefined;
  // Another client may have copied the mark into a value of its own.
  return isSealOf(mark, value!) ? mark : undefined;
}
