/** Says how the broker would treat a client's request. It changes nothing. */
import { isValidTopicName, type QoS } from '@godwit/protocol';
import { mountPointOf } from '../connection/mounted-connection.ts';
import {
  type Authorize,
  type DecisionContext,
  decideSubscription,
  filterRefusal,
  meaningOf,
} from '../handlers/subscribe-decision.ts';
import type { ClientInfo, SubscribeRequest } from '../hooks/hook-types.ts';
import { splitDelay } from '../publishing/delayed-messages.ts';
import type { ReaderTable } from '../reader/reader-table.ts';
import { feedPrefixes } from '../routing/reserved-topic.ts';
import { rewriteFilter, rewriteTopic, type TopicRules } from '../routing/topic-rules.ts';
import { Feeds, type FeedsContext } from '../streams/feeds.ts';
import type { StreamDefinitions } from '../streams/stream-options.ts';
import { StreamStore } from '../streams/stream-store.ts';

interface DryRunContext extends DecisionContext, FeedsContext {
  readonly topicRules: TopicRules | null;
}

/** Says how the broker would treat a client's request; see `Broker.dryRun`. */
export interface DryRun {
  /** Answers from now on as if these streams and queues existed. Only for a broker that serves nobody. */
  assume(definitions: StreamDefinitions): void;
  /** A listener's mount point with a client's values; null if the client lacks a usable value. */
  mountPoint(listenerMountPoint: string, client: ClientInfo): string | null;
  /** The topic that a client's PUBLISH reaches, after delay, rewriting and mount point; null if it is invalid. */
  publishedTopic(topic: string, mountPoint: string): string | null;
  /**
   * Decides a subscription as SUBSCRIBE does.
   *
   * @param authorize stands for the hook `authorizeSubscribe`, and gets the same requests
   * @returns the granted QoS, or the reason code of a refusal
   */
  subscribe(
    request: SubscribeRequest,
    mountPoint: string,
    authorize: (request: SubscribeRequest) => boolean | QoS,
  ): Promise<number>;
}

export function dryRun(context: DryRunContext, readers: ReaderTable): DryRun {
  const { topicRules } = context;
  let assumed: Feeds | undefined;
  return {
    assume({ streams = [], queues = [] }) {
      if (streams.length + queues.length === 0) return;
      assumed = new Feeds(
        context,
        new StreamStore(context.clock, context.random, readers).portFor(''),
      );
      assumed.definitions = { streams, queues };
      assumed.isInUse = true;
      for (const prefix of feedPrefixes) context.router.reserve(prefix, 'readable');
    },
    mountPoint: (template, client) => template && mountPointOf(template, client),
    publishedTopic(topic, mountPoint) {
      if (!isValidTopicName(topic)) return null;
      try {
        const [, undelayed] = splitDelay(topic, topicRules?.delayMaxSeconds);
        return mountPoint + rewriteTopic(topicRules ?? {}, undelayed);
      } catch {
        return null;
      }
    },
    async subscribe({ filter, qos }, mountPoint, authorize: Authorize) {
      const feeds = assumed ?? context.feeds;
      const meaning = meaningOf({ feeds }, mountPoint, rewriteFilter(topicRules, filter));
      return (
        filterRefusal(context, meaning.filter) ??
        decideSubscription(context, meaning, qos, authorize)
      );
    },
  };
}
