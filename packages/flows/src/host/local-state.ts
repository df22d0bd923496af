/** This broker's retained values on the topics that a flow fills from another MQTT broker. */
import { crc32 } from 'node:zlib';
import type { Broker, MessageInit, Reader } from '@godwit/broker';
import { topicMatchesFilter } from '@godwit/protocol';
import type { Backlog, LocalValue } from '@godwit/remotes';
import { hostStatePrefix, isBridge, mqttKind, parseRemoteUrl, viaProperty } from '@godwit/remotes';
import { parseEndpoint } from '../rules/endpoint.ts';
import { type TopicMapping, topicMappingOf } from '../rules/topic-mapping.ts';
import type { FlowJob } from '../run/flow-port.ts';
import { LoopMarks, trailOf } from '../run/loop-marks.ts';
import { toQueued } from '../run/queued-message.ts';
import { eachState, queueState } from './retained-refill.ts';

/** Upper bound on the values that are compared with a remote's. */
const valuesMax = 100_000;
/** How many topics are looked up and offered at once. */
const offersAtOnce = 256;
/** With one of these keys, a retained value here need not equal the remote's. */
const changingKeys = [
  'payload',
  'each',
  'decode',
  'changed',
  'becomes',
  'everySeconds',
  'silentSeconds',
] as const;

export class LocalState {
  readonly #broker: Broker;
  readonly #reader: Reader;
  readonly #job: FlowJob;
  readonly #mapping: TopicMapping;
  readonly #marks: LoopMarks;
  readonly #stop: AbortSignal;

  /** Null unless the flow copies retained values unchanged from a broker with MQTT 5 to this one. */
  static of(broker: Broker, reader: Reader, job: FlowJob, stop: AbortSignal): LocalState | null {
    const { flow, source, target } = job;
    if (source === null || target !== null || !broker.features.retain) return null;
    if (flow.retain !== undefined || changingKeys.some(key => flow[key])) return null;
    const { kind, urls } = parseRemoteUrl(source.url);
    const { place } = parseEndpoint(flow.from);
    if (kind !== mqttKind || !kind.carriesProperties!(urls[0], place)) return null;
    // A bridge gets all retained messages on each connection, and a share, a stream or a queue gets none.
    if (isBridge(urls[0]) || /^\$(share|queue|stream)\//.test(place)) return null;
    const mapping = topicMappingOf(flow.from, flow.to);
    return mapping && new LocalState(broker, reader, job, mapping, stop);
  }

  private constructor(
    broker: Broker,
    reader: Reader,
    job: FlowJob,
    mapping: TopicMapping,
    stop: AbortSignal,
  ) {
    this.#broker = broker;
    this.#reader = reader;
    this.#job = job;
    this.#mapping = mapping;
    this.#marks = new LoopMarks(job);
    this.#stop = stop;
  }

  async values(): Promise<LocalValue[]> {
    const values: LocalValue[] = [];
    await this.#each(this.#mapping.filter, ({ payload }, topic, isCopy, setAtMs) => {
      if (values.length < valuesMax)
        values.push({ topic, checksum: crc32(payload, crc32(topic)), isCopy, setAtMs });
    });
    return values;
  }

  async ownWrites(): Promise<LocalValue[]> {
    const writes: LocalValue[] = [];
    for (const { reader, filter } of this.#uploads) {
      await this.#eachOwnWrite(reader, filter, async ({ payload }, topic, setAtMs) => {
        if (writes.length < valuesMax)
          writes.push({ topic, checksum: crc32(payload, crc32(topic)), isCopy: false, setAtMs });
      });
    }
    return writes;
  }

  /** @param topics as the remote names them */
  async offer(topics: readonly string[]): Promise<void> {
    const places = topics.flatMap(topic => this.#mapping.placeOf(topic) ?? []);
    for (const { reader, filter } of this.#uploads) {
      const sent = places.filter(place => topicMatchesFilter(place, filter));
      const offerOne = (place: string): Promise<void> =>
        this.#eachOwnWrite(reader, place, async (message, _, setAtMs) => {
          await queueState(reader, message, setAtMs);
        });
      for (let start = 0; start < sent.length; start += offersAtOnce)
        await Promise.all(sent.slice(start, start + offersAtOnce).map(offerOne));
    }
  }

  /** The flow's own backlog, and then those of the flows that write to the topics which it reads. */
  backlogs(): Backlog[] {
    return [this.#reader, ...this.#uploads.map(({ reader }) => reader)].map(({ stats }) => ({
      lastNumber: stats.lastNumber,
      doneUpTo: stats.waitingMessages === 0 ? stats.lastNumber : stats.doneUpTo,
    }));
  }

  /**
   * Queues the STATE "offline" for each Sparkplug host whose STATE "online" came through the flow. Like
   * the host's own will, it has the timestamp of the birth.
   */
  async queueHostDeaths(): Promise<void> {
    const deaths: MessageInit[] = [];
    await this.#each(`${hostStatePrefix}+`, ({ payload: birth }, topic, isCopy) => {
      const state = isCopy ? parsedOrNull(birth) : null;
      if (state?.online !== true) return;
      const payload = Buffer.from(JSON.stringify({ ...state, online: false }));
      deaths.push(toQueued({ topic, payload, qos: 1, retain: true, properties: {} }));
    });
    if (deaths.length > 0) await this.#reader.add(deaths, true);
  }

  get #uploads(): { readonly reader: Reader; readonly filter: string }[] {
    const { names } = this.#broker.readers;
    return (this.#job.uploads ?? [])
      .filter(({ name }) => names.includes(name))
      .map(({ name, filter }) => ({ reader: this.#broker.reader(name), filter }));
  }

  /** Visits the values and deletions on the flow's topics that a site's upload has sent. Their times are known. */
  async #eachOwnWrite(
    upload: Reader,
    filter: string,
    visit: (message: MessageInit, topic: string, setAtMs: number) => Promise<void>,
  ): Promise<void> {
    const visitOwn = async (message: MessageInit, setAtMs: number): Promise<void> => {
      const isTimed = setAtMs > 0 && message.properties?.messageExpiryInterval === undefined;
      const topic = isTimed ? this.#mapping.sourceOf(message.topic) : null;
      if (topic === null) return;
      const trail = trailOf(message);
      const returnedAtMs = this.#marks.returnedAtMs(trail, topic);
      if (returnedAtMs !== undefined) await visit(withoutMarks(message), topic, returnedAtMs);
      else if (!this.#marks.isCopyOf(trail, topic)) await visit(message, topic, setAtMs);
    };
    if (upload.notesDeletions) await eachState(this.#broker, filter, true, visitOwn, this.#stop);
  }

  /** Visits the retained messages that the flow can have written, each with its topic at the remote. */
  #each(
    filter: string,
    visit: (message: MessageInit, topic: string, isCopy: boolean, setAtMs: number) => void,
  ): Promise<void> {
    const visitMapped = async (message: MessageInit, setAtSeconds: number): Promise<void> => {
      const topic = this.#mapping.sourceOf(message.topic);
      if (topic !== null)
        visit(message, topic, this.#marks.isCopyOf(trailOf(message), topic), 1000 * setAtSeconds);
    };
    return this.#broker.inspector.eachRetained(filter, visitMapped, this.#stop);
  }
}

/** With its loop marks, a returned value could not leave again. */
function withoutMarks({ properties, ...message }: MessageInit): MessageInit {
  const userProperties = properties!.userProperties!.filter(([name]) => name !== viaProperty);
  return { ...message, properties: { ...properties, userProperties } };
}

function parsedOrNull(payload: Uint8Array): { readonly online?: unknown } | null {
  try {
    return JSON.parse(new TextDecoder().decode(payload));
  } catch {
    return null;
  }
}
