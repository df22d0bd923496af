/** Brings up the clients of a run with messages: receivers first, then those who publish. */
import { markOf } from '../wire/payload-header.ts';
import { PublishBlock } from '../wire/publish-block.ts';
import { textTemplate } from '../wire/text-template.ts';
import { expandPattern } from '../wire/topic-pattern.ts';
import { Audience } from './audience.ts';
import { Company } from './company.ts';
import type { Dialled } from './dial.ts';
import type { Fleet } from './fleet.ts';
import { Publisher } from './publisher.ts';
import { type RunContext, runName } from './run-context.ts';
import type { RunCounters } from './run-counters.ts';
import { type SequenceChecks, Subscriber } from './subscriber.ts';
import type { Tick } from './tick.ts';
import type { TrafficSettings } from './traffic-settings.ts';

const blockBytesMax = 64 * 1024;
/** All blocks together. */
const blocksBytesMax = 512 * 1024 * 1024;

/** The clients of a run. */
export interface TrafficClients {
  readonly publishers: Publisher[];
  readonly subscribers: readonly Subscriber[];
  /** The ping interval that the server demands of at least one client; 0: none. */
  readonly keepAliveSeconds: number;
  /** The background clients, which are not measured. */
  readonly company: Company;
}

/** @throws Error the first connection or subscription that fails */
export async function openTrafficClients(
  settings: TrafficSettings,
  fleet: Fleet,
  ledger: RunCounters,
  tick: Tick,
  context: RunContext,
): Promise<TrafficClients> {
  const { server, share } = settings;
  const run = context.random.uint32();
  const name = runName(run);
  const mark = markOf(run);
  const publishers: Publisher[] = [];
  const expected = {
    mark: settings.publishers === 0 ? null : mark,
    publishers,
    isShared: share !== undefined,
  };
  const groupChecks: SequenceChecks | undefined = share === undefined ? undefined : new Map();
  const filters = Array.from({ length: settings.subscribers }, (_, i) =>
    expandPattern(settings.filter, i % settings.topics, 0),
  );
  const audience = new Audience(filters, share !== undefined);
  let keepAliveSeconds = server.keepAliveSeconds;
  const heed = ({ connack }: Dialled): void => {
    const asked = connack.properties?.serverKeepAlive ?? 0;
    if (asked > 0) keepAliveSeconds = Math.min(keepAliveSeconds || asked, asked);
  };
  const { rampMs } = settings;
  const { signal } = context;
  const company = new Company(settings.company, {
    ...{ fleet, tick, signal, name, pid: settings.pid },
    ...{ slowFilters: filters, slowQos: settings.subscriberQos },
  });
  await company.open();
  const subscribers = await fleet.open({
    ...{ count: settings.subscribers, idPrefix: `${name}-s`, rampMs, signal },
    use: async (dialled, index) => {
      heed(dialled);
      const subscriber = new Subscriber(dialled.link, ledger, expected, groupChecks ?? new Map());
      const filter = filters[index];
      const asked = share === undefined ? filter : `$share/${share}/${filter}`;
      await dialled.link.subscribe([asked], settings.subscriberQos);
      return subscriber;
    },
  });
  const opened = await fleet.open({
    ...{ count: settings.publishers, idPrefix: `${name}-p`, rampMs, signal },
    use: (dialled, index) => {
      heed(dialled);
      return publisherOf(dialled, index, settings, audience, mark, tick, ledger);
    },
  });
  publishers.push(...opened);
  return { publishers, subscribers, keepAliveSeconds, company };
}

function publisherOf(
  { link, connack }: Dialled,
  index: number,
  settings: TrafficSettings,
  audience: Audience,
  mark: number,
  tick: Tick,
  ledger: RunCounters,
): Publisher {
  const { qos, retain, window, inflight, rate, topicsEach, payloadBytes, isPlain } = settings;
  const topics = Array.from({ length: topicsEach }, (_, t) =>
    expandPattern(settings.topic, index % settings.topics, t),
  );
  const inflightMax = Math.min(inflight, connack.properties?.receiveMaximum ?? inflight);
  const block = new PublishBlock({
    ...{ topics, qos, retain, mark, publisher: index, payloadBytes, isPlain },
    text: expandPattern(settings.text, index, 0),
    version: settings.server.version,
    burst: qos === 0 ? window : Math.min(window, inflightMax),
    bytesMax: Math.min(blockBytesMax, Math.floor(blocksBytesMax / settings.publishers)),
  });
  const pace = {
    ...{
      qos,
      inflightMax,
      fan: audience.fanOf(topics.map(topic => textTemplate(topic, '0').text)),
    },
    window: rate === undefined ? window : Number.POSITIVE_INFINITY,
    intervalUs: rate === undefined ? 0 : (settings.publishers * 1e6) / rate,
  };
  return new Publisher(link, block, pace, tick, ledger);
}
