/**
 * Persistent clients publish, drop out and take over their own sessions while unruly hooks are
 * pending. Their checks need a broker that does not crash.
 */
import type { AsyncHooks } from '@godwit/broker';
import { PacketType } from '@godwit/protocol';
import { FaultNetwork, type SeededRandom } from '@godwit/testkit';
import type { Plant } from '../plant/plant.ts';
import type { Client } from '../world/client.ts';
import { EdgeStream } from '../world/edge-stream.ts';
import type { Action, Feature } from '../world/feature.ts';
import type { ConfigChanges } from '../world/home-config.ts';
import type { World } from '../world/world.ts';
import { DeliveryCheck } from './delivery-check.ts';
import { bystanderId, hookTimeoutMs, UnrulyHooks, unrulyIds } from './unruly-hooks.ts';

const topics = ['public/a', 'public/b', 'public/c', 'staff/door'].map(topic => `$app/${topic}`);

export class Hooks implements Feature {
  readonly actions: readonly Action[] = [[1, () => this.#step()]];
  readonly #world: World;
  readonly #random: SeededRandom;
  readonly #network: FaultNetwork;
  readonly #hooks: UnrulyHooks;
  readonly #check: DeliveryCheck;
  readonly #bystander: Client;
  readonly #clients: readonly Client[];
  /** The messages that a client may have in flight. */
  readonly #quota: number;
  #messages = 0;

  constructor({ world, random }: Plant) {
    const { clock } = world;
    const fail = (found: string): void => world.fail(found);
    this.#world = world;
    this.#random = random;
    this.#hooks = new UnrulyHooks(clock, random, fail);
    this.#check = new DeliveryCheck(fail);
    this.#bystander = world.stranger(bystanderId);
    this.#bystander.version = 5;
    this.#quota = this.#bystander.quota;
    this.#clients = unrulyIds.map(clientId =>
      Object.assign(world.stranger(clientId), { version: random.pick([4, 5]) }),
    );
    this.#network = new FaultNetwork({ clock, random, splitChance: 0.3, delayMsMax: 5 });
    this.#network.listen('broker', stream =>
      world.first!.accept(new EdgeStream(stream, this.#check.watch(), clock.wallMs)),
    );
  }

  settings(): ConfigChanges {
    const limits = { queueMessagesMax: 100_000 };
    const clientLimits = [bystanderId, ...unrulyIds].map(
      value => ({ kind: 'clientId', value, ...limits }) as const,
    );
    return { limits: { hookTimeoutMs }, clientLimits };
  }

  hooks(others: AsyncHooks): AsyncHooks {
    return this.#hooks.besides(others);
  }

  calm(): void {
    this.#hooks.isCalm = true;
  }

  open(): string[] {
    const unanswered = this.#clients.filter(({ isOpen, quota }) => !isOpen || quota < this.#quota);
    for (const client of this.#clients) if (!client.isBusy) this.#connect(client);
    return [
      ...unanswered.map(({ clientId }) => `never answered: ${clientId}`),
      ...Array.from(this.#hooks.unreported, error => `never reported: ${error}`),
    ];
  }

  async finish(): Promise<void> {
    this.#check.finish();
  }

  async #step(): Promise<void> {
    const random = this.#random;
    const client = random.pick(this.#clients);
    if (!this.#bystander.isBusy) {
      this.#connect(this.#bystander);
      subscribe(this.#bystander, '$app/#');
      await this.#world.clock.advance(1000);
    } else if (!client.isBusy || (client.isOpen && random.chance(0.05))) this.#connect(client);
    else if (random.chance(0.05)) client.cut();
    else if (client.isOpen) this.#send(client, random.pick(topics));
  }

  #send(client: Client, topic: string): void {
    const random = this.#random;
    if (random.chance(0.1)) subscribe(client, topic);
    else if (random.chance(0.05)) {
      client.request(packetId => ({ type: PacketType.unsubscribe, packetId, filters: [topic] }));
    } else if (client.quota > 0) {
      const qos = random.pick([0, 1, 2, 2] as const);
      this.#messages += 1;
      const text = `u${this.#messages}`;
      this.#world.trace.add(`${client.clientId} > ${text} ${topic} QoS ${qos}`);
      client.publish({ topic, payload: new TextEncoder().encode(text), qos, retain: false });
    }
  }

  #connect(client: Client): void {
    client.connect(this.#network.connect('broker'), {
      type: PacketType.connect,
      protocolVersion: client.version,
      clientId: client.clientId,
      cleanStart: false,
      keepAlive: 0,
      properties: client.version === 5 ? { sessionExpiryInterval: 86_400 } : undefined,
    });
  }
}

function subscribe(client: Client, filter: string): void {
  const request = {
    filter,
    qos: 2,
    noLocal: false,
    retainAsPublished: client.version === 5,
    retainHandling: 0,
  } as const;
  client.request(packetId => ({ type: PacketType.subscribe, packetId, subscriptions: [request] }));
}
