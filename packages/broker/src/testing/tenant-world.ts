/**
 * One or more homes with the mount point `t/TENANT/`, on virtual time.
 * A client's tenant is its password, or else its user name. A name that begins with `stored` is unique.
 */
import assert from 'node:assert/strict';
import type { ConnackPacket, ConnectPacket } from '@godwit/protocol';
import { RawClient } from '@godwit/testkit';
import { memoryPair } from '@godwit/transport';
import type { EntranceOptions } from '../admission/entrance.ts';
import type { Broker } from '../broker.ts';
import type { BrokerOptions } from '../options/broker-options.ts';
import type { ClientLimitRule, ClientLimits } from '../settings/client-limits.ts';
import { homeOf } from '../shares/share-map.ts';
import { summedUsage, type TenantUsage } from '../tenants/tenant-usage.ts';
import { MeshWorld, type WorldOptions } from './mesh-world.ts';

const mountPoint = `t/\${tenant}/`;
const hooks: BrokerOptions['hooks'] = {
  authenticate: ({ username, password = username }) => ({
    reasonCode: 0,
    identity: {
      attributes: password === undefined ? {} : { tenant: `${password}` },
      groups: [username],
      hasUniqueName: username?.startsWith('stored'),
    },
  }),
};

export const lasting: Partial<ConnectPacket> = {
  cleanStart: false,
  properties: { sessionExpiryInterval: 3600 },
};

export class TenantWorld extends MeshWorld {
  entrance: EntranceOptions = { mountPoint, mountResponseTopics: true };
  /** The clients that join from now on come through a WebSocket. */
  isWebSocket = false;
  #rules: readonly ClientLimitRule[] = [];

  /** @param limits for each tenant */
  static async start(
    homes = 1,
    limits: ClientLimits = {},
    options: WorldOptions = {},
  ): Promise<TenantWorld> {
    const names = Array.from({ length: homes }, (_, at) => `${at}`);
    const world = new TenantWorld(names, { ...options, broker: { hooks, ...options.broker } });
    world.limit({ kind: 'mountPoint', value: 't/+/', ...limits });
    await world.heal();
    return world;
  }

  get first(): Broker {
    return this.brokers.get('0')!;
  }

  override async start(self: string): Promise<void> {
    await super.start(self);
    this.brokers.get(self)!.entrance({ mountPoint });
    this.brokers.get(self)!.setClientLimits(this.#rules);
  }

  limit(...rules: ClientLimitRule[]): void {
    this.#rules = rules;
    for (const broker of this.brokers.values()) broker.setClientLimits(rules);
  }

  /** Sends the CONNECT of a tenant's client, which the broker may refuse. */
  async join(
    username: string,
    clientId: string,
    connect: Partial<ConnectPacket> = {},
  ): Promise<RawClient & { readonly connack: ConnackPacket }> {
    const [near, far] = memoryPair(this.clock.defer);
    if (this.isWebSocket) Object.defineProperty(far, 'kind', { value: 'ws' });
    this.brokers.get(homeOf(this.map, clientId))!.entrance(this.entrance)(far);
    const client = new RawClient(near, { clock: this.clock });
    const connack = await client.connect({ clientId, username, keepAlive: 0, ...connect });
    return Object.assign(client, { connack });
  }

  /** Like {@link join}, for a user whose name is its client identifier in any tenant. */
  namesake(
    tenant: string,
    name: string,
    connect: Partial<ConnectPacket> = {},
  ): ReturnType<TenantWorld['join']> {
    return this.join(name, name, { password: Buffer.from(tenant), ...connect });
  }

  /** A tenant's figures over all homes. It also checks each home's figures against a fresh count. */
  usage(tenant: string): TenantUsage {
    const brokers = [...this.brokers.values()];
    const miscounts = brokers.flatMap(one => one.inspector.miscounts());
    assert.deepEqual(
      miscounts.filter(text => text.includes(' of t/')),
      [],
    );
    const all = brokers.flatMap(one => one.tenants.list());
    return summedUsage(
      tenant,
      all.filter(one => one.mountPoint === `t/${tenant}/`),
    );
  }

  /** Runs a call on every home, and lets a second pass. */
  async everywhere<T>(call: (broker: Broker) => Promise<T>): Promise<T[]> {
    const results = Promise.all(Array.from(this.brokers.values(), call));
    return (await Promise.all([results, this.clock.advance(1000)]))[0];
  }
}
