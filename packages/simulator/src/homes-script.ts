/**
 * The extra steps of a simulation with many homes: it splits the network, and adds and removes
 * homes, while the clients go on as they do with one broker.
 */
import { plannedMoves, setHomes } from '@godwit/broker/internal';
import { PacketType } from '@godwit/protocol';
import { steadyGroup } from './model/group-check.ts';
import type { Backbone } from './world/backbone.ts';
import type { Client } from './world/client.ts';
import { firstHome } from './world/life.ts';
import type { World } from './world/world.ts';

/** Upper bound on the time without faults in which all shares must have moved. */
const balanceMsMax = 1_200_000;
const resizesMax = 3;

export class HomesScript {
  readonly #world: World;
  readonly #backbone: Backbone;
  /** The members of a shared group that never give up their sessions. */
  readonly #members: readonly Client[];
  #resizes = 0;

  constructor(world: World, backbone: Backbone) {
    this.#world = world;
    this.#backbone = backbone;
    const length = world.random.pick([0, 2, 3]);
    this.#members = Array.from({ length }, (_, i) => world.stranger(`member${i}`));
  }

  /** Starts all homes and lets the group's members subscribe. */
  async start(): Promise<void> {
    const { clock } = this.#world;
    await this.#world.recover();
    for (const member of this.#members) this.#world.bringBack(member);
    await clock.advance(1000);
    const options = {
      qos: 2,
      noLocal: false,
      retainAsPublished: false,
      retainHandling: 0,
    } as const;
    const subscriptions = [{ filter: steadyGroup, ...options }];
    for (const member of this.#members) {
      member.request(packetId => ({ type: PacketType.subscribe, packetId, subscriptions }));
    }
    await clock.advance(5000);
  }

  async step(): Promise<void> {
    const { random, switches } = this.#world;
    if (!switches.has('steady-homes')) await this.#disturb();
    for (const member of this.#members) {
      if (random.chance(0.02)) member.cut();
      else if (!member.isBusy && random.chance(0.2)) this.#world.bringBack(member);
    }
  }

  async #disturb(): Promise<void> {
    const { random } = this.#world;
    const backbone = this.#backbone;
    const { homes } = backbone.map;
    if (random.chance(0.1)) backbone.heal();
    if (random.chance(0.02)) backbone.disturbLink();
    if (random.chance(0.015)) {
      backbone.split(random.shuffle(homes).slice(0, random.int(1, Math.ceil(homes.length / 2))));
    }
    if (this.#resizes < resizesMax && random.chance(0.015)) await this.#resize();
  }

  /** Ends all faults and waits until the shares are where they belong. */
  async finish(): Promise<void> {
    const world = this.#world;
    this.#backbone.heal();
    await world.recover();
    const isBalanced = (): boolean => plannedMoves(this.#backbone.map).length === 0;
    for (let ms = 0; ms < balanceMsMax && !isBalanced(); ms += 2000) {
      for (const client of [...world.clients, ...this.#members]) world.bringBack(client);
      // The queue of a feature's absent client can fill a home's log, which then takes no share.
      for (const feature of world.features) feature.reconnect?.();
      await world.clock.advance(2000);
    }
    if (!isBalanced()) world.model.ledger.fail('the shares did not finish moving');
    await world.clock.advance(3000);
    for (const member of this.#members) world.bringBack(member);
  }

  #resize(): Promise<unknown> {
    const { random, trace } = this.#world;
    const { map, store } = this.#backbone;
    const staying = map.homes.filter(home => !map.leaving.includes(home));
    const grows = staying.length <= 2 || random.chance(0.5);
    this.#resizes += 1;
    const others = staying.filter(home => home !== firstHome);
    const wanted = grows
      ? [...staying, `${100 + this.#resizes}`]
      : [firstHome, ...random.shuffle(others).slice(1)];
    trace.add(`wanted homes: ${wanted}`);
    return setHomes(store, wanted);
  }
}
