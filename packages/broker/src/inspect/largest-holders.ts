/** Finds the sessions, users and subtrees of retained topics that hold the most memory. */
import { connectionOf } from '../connection/connection.ts';
import {
  deliveryBytes,
  messageBytes,
  retainedItemBytes,
  sessionBytes,
  subscriptionBytes,
} from '../load/memory-budget.ts';
import type { MemoryQueue } from '../session/memory-queue.ts';
import type { Session } from '../session/session.ts';
import { willBytes } from '../session/will.ts';
import type { InspectContext } from './inspect-context.ts';
import { TopItems } from './top-items.ts';

export interface LargeHolder {
  /** One session, the offline sessions of one user, or the retained messages below a topic. */
  readonly kind: 'session' | 'user' | 'subtree';
  /** The client identifier, the user name ('' for anonymous clients), or the topic filter. */
  readonly name: string;
  /** Estimated memory. A message in several queues counts for each of them in equal parts. */
  readonly bytes: number;
  /** The number of a user's offline sessions, or else of the messages. */
  readonly count: number;
  /** For a user whose memory is mostly in queues: the messages in the longest queue. */
  readonly longestQueue?: number | undefined;
}

interface Sum {
  readonly name: string;
  bytes: number;
  count: number;
}

interface UserSum extends Sum {
  queueBytes: number;
  longestQueue: number;
}

/** The number of holders that are named of each kind. */
const namedMax = 3;
/** A holder is named only if it has this fraction of the pool. */
const namedFraction = 1 / 100;
/** A subtree is named only if it has this fraction of the memory of all retained messages. */
const subtreeFraction = 1 / 10;
/** Upper bound on the users that a search remembers. At the bound it forgets the smaller half. */
const usersMax = 10_000;
/** The sessions, subscriptions or messages that a search visits before it lets clients run. */
const stepsAtOnce = 2000;
/** The messages of each queue in memory that show how much it shares with other queues. */
const sampledMessages = 32;
/** A result is reused for at least this time. */
const reuseMs = 5000;
/** The longest wait for a search. It is well below the time in which a home must answer another. */
const timeoutMs = 2000;

export class LargestHolders {
  /** The result of the last search, the largest first. */
  latest: readonly LargeHolder[] = [];
  readonly #context: InspectContext;
  #startMs = Number.NEGATIVE_INFINITY;
  /** The duration of the last search; infinite while it runs. */
  #tookMs = 0;
  /** Resolves when the last search has ended, or has run for `timeoutMs`. */
  #search: Promise<void> | undefined;

  constructor(context: InspectContext) {
    this.#context = context;
  }

  /**
   * Searches again, unless the last result is recent. A slow or failed search yields the result before it.
   * @param restFactor a result is recent for this many times the duration of its search
   */
  async find(restFactor: number = 20): Promise<readonly LargeHolder[]> {
    const ageMs = this.#context.clock.monotonicMs() - this.#startMs;
    if (ageMs >= Math.max(reuseMs, restFactor * this.#tookMs))
      this.#search = new Promise(answer => void this.#run(answer));
    await this.#search;
    return this.latest;
  }

  async #run(answer: () => void): Promise<void> {
    const context = this.#context;
    const { clock, memory, hookRunner } = context;
    const timer = clock.after(timeoutMs, answer);
    this.#startMs = clock.monotonicMs();
    this.#tookMs = Number.POSITIVE_INFINITY;
    try {
      const found = [...(await largeSessions(context)), ...(await largeSubtrees(context))];
      const bytesMin = memory.report.poolBytes * namedFraction;
      this.latest = largest(found, found.length).filter(({ bytes }) => bytes >= bytesMin);
    } catch (error) {
      hookRunner.failed('searching the largest uses of memory', null, error);
    }
    this.#tookMs = clock.monotonicMs() - this.#startMs;
    timer.cancel();
    answer();
  }
}

async function largeSessions(context: InspectContext): Promise<LargeHolder[]> {
  const storedPart = await storedQueuePart(context);
  const sessions = new TopItems<LargeHolder>(({ bytes }) => bytes, true, namedMax);
  let users = new Map<string, UserSum>();
  await eachSession(context, session => {
    const queueBytes = Math.round(
      session.queue.memoryBytes *
        (session.isDurable ? storedPart : partOf(session.queue as MemoryQueue)),
    );
    const bytes = queueBytes + bytesBesideQueue(session);
    sessions.add({ kind: 'session', name: session.clientId, bytes, count: session.load });
    if (session.isConnected) return;
    if (users.size >= usersMax)
      users = new Map(largest(users.values(), usersMax / 2).map(one => [one.name, one]));
    const name = session.owner ?? '';
    const user = users.get(name) ?? { name, bytes: 0, count: 0, queueBytes: 0, longestQueue: 0 };
    user.bytes += bytes;
    user.count += 1;
    user.queueBytes += queueBytes;
    user.longestQueue = Math.max(user.longestQueue, session.queue.length);
    users.set(name, user);
  });
  const several = users.values().filter(({ count }) => count > 1);
  return largest(several, namedMax)
    .map(({ queueBytes, longestQueue, ...sum }): LargeHolder => {
      const isInQueues = 2 * queueBytes >= sum.bytes;
      return { kind: 'user', ...sum, ...(isInQueues && { longestQueue }) };
    })
    .concat(sessions.items());
}

/** Stored queues share messages. This is the fraction of their sizes that they take, on average. */
async function storedQueuePart(context: InspectContext): Promise<number> {
  let bytes = 1;
  await eachSession(context, ({ queue, isDurable }) => {
    if (isDurable) bytes += queue.memoryBytes;
  });
  return Math.min(1, context.memory.storedQueues / bytes);
}

/** The fraction of its size that a queue takes beside those that share its first messages. */
function partOf(queue: MemoryQueue): number {
  let [own, whole] = [1, 1];
  for (const { message } of queue.first(sampledMessages)) {
    own += deliveryBytes + (messageBytes + message.size) / message.deliveries;
    whole += deliveryBytes + messageBytes + message.size;
  }
  return own / whole;
}

function bytesBesideQueue(session: Session): number {
  const { will, subscriptions, context } = session;
  let bytes = sessionBytes + (connectionOf(session)?.outbox.queuedBytes ?? 0);
  for (const { filter } of subscriptions.values()) bytes += subscriptionBytes(filter, context);
  return bytes + (will === null ? 0 : willBytes(will.will));
}

async function eachSession(
  { sessions, clock }: InspectContext,
  visit: (session: Session) => void,
): Promise<void> {
  let steps = 0;
  for (const session of sessions.values()) {
    visit(session);
    steps += 1 + session.subscriptions.size;
    if (steps < stepsAtOnce) continue;
    steps = 0;
    await new Promise<void>(next => clock.defer(next));
  }
}

/** Names the narrowest large subtrees, so that removing one spares the topics beside it. */
async function largeSubtrees({ retained, memory, clock }: InspectContext): Promise<LargeHolder[]> {
  const bytesMin = memory.report.holders.retained * subtreeFraction;
  const found: LargeHolder[] = [];
  /** The levels of the last topic. The walk visits the topics of a subtree one after another. */
  const path: Sum[] = [];
  const leaveTo = (depth: number): void => {
    for (; path.length > depth; path.pop()) {
      const { bytes, count } = path.at(-1)!;
      if (bytes < bytesMin) continue;
      const prefix = `${path.map(({ name }) => name).join('/')}/`;
      if (!found.at(-1)?.name.startsWith(prefix))
        found.push({ kind: 'subtree', name: `${prefix}#`, bytes, count });
    }
  };
  let steps = 0;
  for (const message of retained.all(clock)) {
    if (message !== null) {
      for (const [depth, name] of message.topic.split('/').entries()) {
        if (path[depth]?.name !== name) leaveTo(depth);
        path[depth] ??= { name, bytes: 0, count: 0 };
        path[depth].bytes += message.size + retainedItemBytes;
        path[depth].count += 1;
      }
    }
    steps += 1;
    if (steps % stepsAtOnce === 0) await new Promise<void>(next => clock.defer(next));
  }
  leaveTo(0);
  return largest(found, namedMax);
}

function largest<T extends { readonly bytes: number }>(all: Iterable<T>, count: number): T[] {
  return [...all].sort((a, b) => b.bytes - a.bytes).slice(0, count);
}
