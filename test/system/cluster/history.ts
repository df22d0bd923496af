/** Records what MQTT.js clients on several homes see during a fault, and checks its order. */

import { deepEqual } from 'node:assert/strict';
import type { ShareMap } from '@godwit/broker';
import { homeOf } from '@godwit/broker/internal';
import { systemClock as clock, sleep } from '@godwit/runtime';
import { connect, type IClientOptions, type MqttClient } from 'mqtt';
import type { Machine } from './machine.ts';
import { publishSurely } from './numbered-load.ts';
import { type Site, until } from './site.ts';

const retained = { qos: 1, retain: true } as const;

/** A writer and a watcher on each home. */
export class History {
  /** How long each command waited for its PUBACK, and when that came. */
  readonly waits: { readonly ms: number; readonly endMs: number }[] = [];
  readonly #site: Site;
  readonly #entries: readonly Machine[];
  readonly #pauseMs: number;
  readonly #writers: MqttClient[];
  readonly #watchers: MqttClient[];
  /** The payloads that each client has got, by topic. */
  readonly #seen = new Map<MqttClient, Map<string, string[]>>();
  #rounds = 0;

  /**
   * @param entries the machines to which the clients connect
   * @param pauseMs the time between a PUBACK and the next command
   */
  constructor(site: Site, map: ShareMap, entries: readonly Machine[] = site.machines, pauseMs = 0) {
    const oneAtEach = (prefix: string): MqttClient[] =>
      map.homes.map(home => {
        let n = 0;
        while (homeOf(map, `${prefix}${n}`) !== home) n += 1;
        return this.#connect({ clientId: `${prefix}${n}`, clean: false });
      });
    this.#site = site;
    this.#entries = entries;
    this.#pauseMs = pauseMs;
    this.#writers = oneAtEach('writer');
    this.#watchers = oneAtEach('watcher');
  }

  async subscribe(): Promise<void> {
    for (const watcher of this.#watchers) await watcher.subscribeAsync('order/#', { qos: 1 });
  }

  /** During `fault`, each pair of writers commands a topic in turn, each after the other's PUBACK. */
  async command(
    fault: () => Promise<void>,
    { retain, isOrdered }: { retain: boolean; isOrdered: boolean },
  ): Promise<void> {
    let isOver = false;
    this.#rounds += 1;
    const pairs = this.#writers.map(async (_, first) => {
      const topic = `order/valve/${this.#rounds}/${first}`;
      const sent: string[] = [];
      for (let n = 0; !isOver; n += 1) {
        const sentMs = clock.monotonicMs();
        const writer = this.#writers[(first + (n % 2)) % this.#writers.length];
        await new Promise<void>(resolve => publishSurely(writer, topic, `${n}`, resolve, retain));
        sent.push(`${n}`);
        this.waits.push({ ms: clock.monotonicMs() - sentMs, endMs: clock.monotonicMs() });
        if (this.#pauseMs > 0) await sleep(clock, this.#pauseMs);
      }
      return { topic, sent };
    });
    const timeouts = isOrdered ? this.#countTimeouts(() => isOver) : null;
    await fault();
    isOver = true;
    // On an overloaded machine, a home may be silent for a lease. No order is promised then.
    const isPromised = (await timeouts) === 0;
    if (isOrdered) console.log(`the homes stopped waiting for each other ${await timeouts} times`);
    for (const { topic, sent } of await Promise.all(pairs)) {
      for (const watcher of this.#watchers) {
        const firsts = (): string[] => [...new Set(this.#textsOf(watcher, topic))];
        await until(`all commands on ${topic} have come`, () => firsts().length === sent.length);
        if (isPromised) deepEqual(firsts(), sent);
      }
      console.log(`${topic}: ${sent.length} commands, none lost${isPromised ? ', in order' : ''}`);
    }
  }

  /** All writers retain the same topics at once. Each watcher must end with the retained values. */
  async race(): Promise<void> {
    const topics = Array.from({ length: 30 }, (_, n) => `order/mode/${n}`);
    for (const topic of topics)
      await Promise.all(this.#writers.map((one, n) => one.publishAsync(topic, `${n}`, retained)));
    const reader = this.#connect({});
    await reader.subscribeAsync('order/mode/#', { qos: 1 });
    const lastValues = (client: MqttClient) => topics.map(one => this.#textsOf(client, one).at(-1));
    await until('all watchers end with the retained values', () => {
      for (const watcher of this.#watchers) deepEqual(lastValues(watcher), lastValues(reader));
      return !lastValues(reader).includes(undefined);
    });
  }

  /** Keeps reading the nodes' counters, because a home that moves starts again at 0. */
  async #countTimeouts(isOver: () => boolean): Promise<number> {
    const last = new Map<Machine, number>();
    let count = 0;
    await until('the fault is over', async () => {
      const isLast = isOver();
      for (const machine of this.#site.machines) {
        const now = await machine.metric('godwit_order_timeouts_total').catch(() => null);
        if (now === null) continue;
        count += Math.max(0, now - (last.get(machine) ?? now));
        last.set(machine, now);
      }
      return isLast;
    });
    return count;
  }

  #textsOf(client: MqttClient, topic: string): string[] {
    const seen = this.#seen.get(client)!;
    if (!seen.has(topic)) seen.set(topic, []);
    return seen.get(topic)!;
  }

  #connect(options: IClientOptions): MqttClient {
    const servers = this.#entries.map(({ host }) => ({ host, port: 1883 }));
    const retry = { reconnectPeriod: 200, reconnectOnConnackError: true, resubscribe: false };
    const client = connect({ servers, ...retry, ...options });
    this.#seen.set(client, new Map());
    this.#site.defer(() => client.end(true));
    client.on('message', (topic, payload) => this.#textsOf(client, topic).push(`${payload}`));
    return client.on('error', () => {});
  }
}
