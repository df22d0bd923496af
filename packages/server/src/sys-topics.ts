/**
 * Publishes broker statistics as retained messages under `$SYS/broker`. Uses Mosquitto's topic
 * names, for the values that Godwit tracks.
 */
import { type Broker, type MessageCounts, messagesDropped, type Totals } from '@godwit/broker';
import type { Clock, Timer } from '@godwit/runtime';
import { version } from './version.ts';

interface Counter {
  /** Reads the counter's current value. */
  readonly read: (broker: Broker) => number;
  readonly topic?: string;
  /** The topic below `load` that carries the counter's rate. */
  readonly load?: string;
}

const counters: readonly Counter[] = [
  { read: ({ metrics }) => metrics.bytesReceived, topic: 'bytes/received', load: 'bytes/received' },
  { read: ({ metrics }) => metrics.bytesSent, topic: 'bytes/sent', load: 'bytes/sent' },
  { read: ({ latencies }) => latencies.connect.count, load: 'connections' },
  { read: ({ metrics }) => metrics.connectionsAccepted, load: 'sockets' },
  {
    read: ({ metrics }) => metrics.packetsReceived,
    topic: 'messages/received',
    load: 'messages/received',
  },
  {
    read: ({ metrics }) => metrics.messagesSent + metrics.controlPacketsSent,
    topic: 'messages/sent',
    load: 'messages/sent',
  },
  {
    read: ({ metrics }) => messagesDropped(metrics),
    topic: 'publish/messages/dropped',
    load: 'publish/dropped',
  },
  {
    read: ({ metrics }) => metrics.messagesReceived,
    topic: 'publish/messages/received',
    load: 'publish/received',
  },
  {
    read: ({ metrics }) => metrics.messagesSent,
    topic: 'publish/messages/sent',
    load: 'publish/sent',
  },
  { read: ({ messageCounts }) => bytesOf(messageCounts.received), topic: 'publish/bytes/received' },
  { read: ({ messageCounts }) => bytesOf(messageCounts.sent), topic: 'publish/bytes/sent' },
];

const averageMinutes = [1, 5, 15] as const;

export class SysTopics {
  readonly #broker: Broker;
  readonly #clock: Clock;
  readonly #startedMs: number;
  /** The last published value of each topic. */
  readonly #said: Map<string, string>;
  /** Moving averages of the rates per minute, by topic. */
  readonly #averages: Map<string, number>;
  /** Each counter's value at the previous tick. */
  readonly #before: Map<Counter, number>;
  readonly #highest: Map<string, number>;
  /** Null while publishing is stopped. */
  #timer: Timer | null;

  constructor(broker: Broker, clock: Clock) {
    this.#broker = broker;
    this.#clock = clock;
    this.#startedMs = clock.monotonicMs();
    this.#said = new Map();
    this.#averages = new Map();
    this.#before = new Map();
    this.#highest = new Map();
    this.#timer = null;
  }

  /** Publishes now and then every `intervalSeconds`; 0 stops publishing. */
  start(intervalSeconds: number): void {
    this.stop();
    if (intervalSeconds > 0) void this.#tick(intervalSeconds);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  async #tick(intervalSeconds: number): Promise<void> {
    const timer = this.#clock.after(intervalSeconds * 1000, () => void this.#tick(intervalSeconds));
    this.#timer = timer;
    this.#average(intervalSeconds);
    const totals = await this.#broker.inspector.totals();
    // Publishing, and the broker, may have stopped in the meantime.
    if (this.#timer !== timer) return;
    for (const [name, value] of this.#values(totals)) this.#say(name, String(value));
  }

  *#values({
    clients,
    inflightMessages,
    queuedMessages,
    queuedBytes,
  }: Totals): Generator<readonly [string, unknown]> {
    const { metrics } = this.#broker;
    const connected = clients[3] + clients[4] + clients[5];
    const heap = process.memoryUsage().heapUsed;
    const stored = queuedMessages + metrics.retainedMessages;
    yield ['version', `godwit version ${version()}`];
    yield ['uptime', `${Math.floor((this.#clock.monotonicMs() - this.#startedMs) / 1000)} seconds`];
    yield ['clients/connected', connected];
    yield ['clients/active', connected];
    yield ['clients/disconnected', metrics.sessions - connected];
    yield ['clients/inactive', metrics.sessions - connected];
    yield ['clients/expired', metrics.sessionsExpired];
    yield ['clients/total', metrics.sessions];
    yield ['clients/maximum', this.#highestOf('clients', connected)];
    yield ['heap/current', heap];
    yield ['heap/maximum', this.#highestOf('heap', heap)];
    yield ['messages/inflight', inflightMessages];
    yield ['messages/stored', stored];
    yield ['store/messages/count', stored];
    yield ['store/messages/bytes', queuedBytes + metrics.retainedBytes];
    yield ['retained messages/count', metrics.retainedMessages];
    yield ['subscriptions/count', metrics.subscriptions];
    let shared = 0;
    for (const { members } of this.#broker.inspector.groups()) shared += members;
    yield ['shared_subscriptions/count', shared];
    for (const { topic, read } of counters) {
      if (topic !== undefined) yield [topic, read(this.#broker)];
    }
    for (const [topic, value] of this.#averages) yield [topic, value.toFixed(2)];
  }

  /** Updates and returns the peak value of `name`. */
  #highestOf(name: string, value: number): number {
    const highest = Math.max(value, this.#highest.get(name) ?? 0);
    this.#highest.set(name, highest);
    return highest;
  }

  /** Updates the decaying averages, which work like Unix load averages. */
  #average(intervalSeconds: number): void {
    for (const counter of counters) {
      const { load, read } = counter;
      if (load === undefined) continue;
      const now = read(this.#broker);
      const perMinute = ((now - (this.#before.get(counter) ?? 0)) * 60) / intervalSeconds;
      this.#before.set(counter, now);
      for (const minutes of averageMinutes) {
        const topic = `load/${load}/${minutes}min`;
        const fading = Math.exp(-intervalSeconds / (minutes * 60));
        const average = this.#averages.get(topic) ?? 0;
        this.#averages.set(topic, perMinute + fading * (average - perMinute));
      }
    }
  }

  #say(name: string, value: string): void {
    if (this.#said.get(name) === value) return;
    this.#said.set(name, value);
    const { retain } = this.#broker.features;
    this.#broker.publish(`$SYS/broker/${name}`, value, { retain });
  }
}

function bytesOf(counts: MessageCounts): number {
  return counts.list().reduce((sum, { payloadBytes }) => sum + payloadBytes, 0);
}
