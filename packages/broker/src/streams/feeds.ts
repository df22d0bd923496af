/** The subscriptions of one home's clients to streams and work queues: their checks and their feeds. */
import { parseTopicFilter } from '@godwit/protocol';
import type { Random } from '@godwit/runtime';
import type { Durability } from '../durable/durability.ts';
import { isFeedTopic } from '../routing/reserved-topic.ts';
import type { Router } from '../routing/router.ts';
import type { Subscription } from '../routing/subscription.ts';
import type { Session } from '../session/session.ts';
import { type FeedSource, SessionFeeds } from '../session/session-feeds.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import { type FeedFilter, parseFeedFilter } from './feed-filter.ts';
import { PageSource } from './page-source.ts';
import { QueueFeed, type QueueFeedHost } from './queue-feed.ts';
import { parseStart, type Start } from './start.ts';
import type { Position, StorePort } from './store-port.ts';
import { StreamFeed, type StreamFeedHost, type StreamState, wholeStream } from './stream-feed.ts';
import type { StreamDefinitions } from './stream-options.ts';
import { WorkerLink } from './worker-link.ts';

/** The pause after a failed call to the stream store. */
const retryMs = 250;

export interface FeedsContext {
  readonly clock: SteadyClock;
  readonly random: Random;
  readonly router: Router;
  readonly durability: Durability | null;
}

/** One filter of a SUBSCRIBE that names a stream or a work queue. */
export interface FeedRequest {
  /** The filter under which the session keeps the subscription. */
  readonly filter: string;
  /** The filters that the client must be allowed to subscribe to. */
  readonly permissionFilters: readonly string[];
  /** Finds the start. @returns false for an unknown name, a bad start or a wrong FILTER */
  prepare(): Promise<boolean>;
  /** Gives the subscription its feed, which sends nothing before {@link begin}. */
  open(subscription: Subscription<Session>): void;
  begin(): void;
}

export class Feeds implements FeedSource<Session>, StreamFeedHost, QueueFeedHost {
  definitions: StreamDefinitions = {};
  /** A stream or a work queue is defined. */
  isInUse = false;
  isChanging = false;
  readonly pages: PageSource;
  readonly link: WorkerLink;
  readonly reading: Set<StreamFeed> = new Set();
  readonly #context: FeedsContext;
  readonly #port: StorePort;
  /** Positions that are on their way to the disk. */
  readonly #saves = new Map<StreamFeed, Promise<void>>();
  #isStopped = false;

  constructor(context: FeedsContext, port: StorePort) {
    const pause = (): Promise<void> =>
      new Promise(go => this.#isStopped || context.clock.after(retryMs, go));
    this.#context = context;
    this.#port = port;
    this.pages = new PageSource(port, pause);
    this.link = new WorkerLink(port, context.random, pause);
  }

  streamFilterOf(stream: string): string | undefined {
    return this.definitions.streams?.find(({ name }) => name === stream)?.filter;
  }

  filterOf(queue: string): string | undefined {
    return this.definitions.queues?.find(({ name }) => name === queue)?.filter;
  }

  /**
   * @param start the packet's user property `stream-offset`
   * @returns null for an ordinary filter, and while there is no stream or queue
   */
  request(filter: string, mountPoint: string, start: string | undefined): FeedRequest | null {
    if (!this.isInUse || !filter.startsWith('$')) return null;
    const parsed = parseTopicFilter(filter);
    if (parsed === null || !isFeedTopic(parsed.filter)) return null;
    const wanted = parseFeedFilter(filter, mountPoint);
    // A shared subscription would be granted and stay silent.
    if (wanted === null) return refused(filter, filter);
    if (wanted.kind === 'queue') return this.#queueRequest(wanted, mountPoint);
    return this.#streamRequest(wanted, mountPoint, wanted.start ?? start);
  }

  restore(session: Session, subscription: Subscription, state: string): void {
    const { kind, name } = parseFeedFilter(subscription.filter, '')!;
    const own = subscription as Subscription<Session>;
    session.feeds ??= new SessionFeeds(session);
    session.feeds.add(
      subscription,
      kind === 'queue'
        ? new QueueFeed(this, name, own)
        : new StreamFeed(this, name, own, JSON.parse(state)),
    );
  }

  /** Stores a position once the messages before it are durable in the session's queue. */
  save(feed: StreamFeed): void {
    const { subscription, stored, position, moves } = feed;
    const { receiver: session } = subscription;
    const isSame = position.after === stored.after && position.streamId === stored.streamId;
    if (session.durable === null || isSame) return;
    const saved = new Promise<void>(go => session.durable!.afterSettled(go))
      .then(async () => {
        if (feed.moves !== moves || session.feeds!.of(subscription) !== feed) return;
        feed.stored = { ...feed.stored, ...position };
        await this.#context.durability!.records.putSubscription(subscription);
      })
      // The engine reports its failure. On a full disk the earlier position stays on record.
      .catch(() => {})
      .then(() => void (this.#saves.get(feed) === saved && this.#saves.delete(feed)));
    this.#saves.set(feed, saved);
  }

  /** Runs once a second: stores positions, tells the stream store of them, and retries after a full disk. */
  tick(): void {
    const rows = new Map<string, [string, number, number]>();
    for (const feed of this.reading) {
      if (!this.#saves.has(feed)) this.save(feed);
      const { name, position } = feed;
      const [, readers, slowest] = rows.get(name) ?? [name, 0, Number.MAX_SAFE_INTEGER];
      const after = position.fromMs === 0 ? Math.min(slowest, position.after) : slowest;
      rows.set(name, [name, readers + 1, after]);
      feed.subscription.receiver.pump();
    }
    for (const worker of this.link.workers.values()) worker.retry();
    if (rows.size > 0) this.#port.report([...rows.values()]).catch(() => {});
  }

  /** Resolves when positions are stored and the stream store has the workers' answers. */
  flush(): Promise<unknown> {
    return Promise.all([...this.#saves.values(), this.link.told]);
  }

  stop(): void {
    this.#isStopped = true;
  }

  #queueRequest({ name, start, topics, filter }: FeedFilter, mountPoint: string): FeedRequest {
    const own = this.filterOf(name);
    const isWhole = own?.startsWith(mountPoint) && (topics ?? own) === own;
    if (own === undefined || !isWhole || start !== undefined) return refused(filter, filter);
    let feed: QueueFeed | undefined;
    return {
      filter,
      permissionFilters: [filter, own],
      prepare: async () => true,
      open: subscription => {
        feed = this.#feedOf(subscription, '') as QueueFeed;
        feed.subscribed();
      },
      begin: () => feed?.begin(),
    };
  }

  #streamRequest(wanted: FeedFilter, mountPoint: string, start: string | undefined): FeedRequest {
    const { name, filter } = wanted;
    const own = this.streamFilterOf(name);
    const place = parseStart(start ?? 'latest', this.#context.clock.calendarMs());
    const topics = wanted.topics ?? wholeStream(own ?? '#', mountPoint);
    const isValid = own !== undefined && place !== null && parseTopicFilter(topics)?.share === null;
    if (!isValid) {
      // The log shows the refused filter, so it keeps a bad start.
      const isBadStart = place === null && wanted.start !== undefined;
      return refused(isBadStart ? `$stream/${name}@${start}` : filter, `$stream/${name}`);
    }
    let state: StreamState;
    let feed: StreamFeed | undefined;
    return {
      filter,
      permissionFilters: [`$stream/${name}`, topics],
      prepare: async () => {
        const follows = wanted.topics === undefined && { mountPoint };
        state = { topics, start, ...follows, ...(await this.#positionOf(name, place)) };
        return true;
      },
      open: subscription => {
        feed = this.#feedOf(subscription, JSON.stringify(state)) as StreamFeed;
        feed.subscribed(state);
      },
      begin: () => feed?.begin(),
    };
  }

  #feedOf(subscription: Subscription<Session>, state: string): unknown {
    const { receiver: session } = subscription;
    if (!session.feeds?.of(subscription)) this.restore(session, subscription, state);
    return session.feeds!.of(subscription);
  }

  async #positionOf(name: string, start: Start): Promise<Position> {
    const since = (timeMs: number): Position => ({
      streamId: 0,
      after: 0,
      fromMs: Math.max(1, timeMs),
    });
    if (start === 'earliest') return since(0);
    if (start === 'latest') {
      // While the stream store is away, the present time has to stand for its newest message.
      const now = since(this.#context.clock.calendarMs());
      return await this.#port.latest(name).catch(() => now);
    }
    if ('timeMs' in start) return since(start.timeMs);
    return { streamId: 0, after: Math.max(0, start.offset - 1), fromMs: 0 };
  }
}

/** A client without permission is not told whether the name exists. */
function refused(filter: string, asked: string): FeedRequest {
  const nothing = (): void => {};
  const prepare = async (): Promise<boolean> => false;
  return { filter, permissionFilters: [asked], prepare, open: nothing, begin: nothing };
}
