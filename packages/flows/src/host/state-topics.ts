/** Publishes the `stateTopic` of each remote, retained: 1 while all its flows are connected, else 0. */
import type { Broker } from '@godwit/broker';
import { type FlowsSettings, remoteOf } from '../config/settings.ts';
import type { Flow } from './flow.ts';

export class StateTopics {
  readonly #broker: Broker;
  readonly #published = new Map<string, boolean>();

  constructor(broker: Broker) {
    this.#broker = broker;
  }

  update(all: FlowsSettings, flows: Iterable<Flow>): void {
    const states = new Map<string, boolean>();
    for (const { settings, parts } of flows) {
      for (const [role, end] of [
        ['source', 'from'],
        ['target', 'to'],
      ] as const) {
        const topic = settings && remoteOf(all, settings[end])?.stateTopic;
        const isUp = parts.monitor.ends.get(role) === null;
        if (topic) states.set(topic, isUp && (states.get(topic) ?? true));
      }
    }
    for (const topic of new Set([...this.#published.keys(), ...states.keys()])) {
      const isUp = states.get(topic) ?? false;
      if (this.#published.get(topic) === isUp) continue;
      this.#published.set(topic, isUp);
      const { retain } = this.#broker.features;
      this.#broker.publish(topic, isUp ? '1' : '0', { qos: 1, retain });
    }
  }
}
