/** One broker of the benchmark `tenants`. It answers each message of its parent with the µs per PUBLISH. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { PacketType } from '@godwit/protocol';
import { TurnClock, Wire } from './core-cost.ts';
import { bytesOf, connect, publish } from './feature-cost.ts';

export interface TenantLoad {
  /** The checkout whose broker runs. */
  readonly root: string;
  /** 0: the listener has no mount point. */
  readonly tenants: number;
  readonly retain: boolean;
}

const devices = 10_000;
const passes = 2;
const { root, tenants, retain }: TenantLoad = JSON.parse(process.argv[2]);
const { Broker }: typeof import('@godwit/broker') = await import(
  pathToFileURL(join(root, 'packages/broker/src/index.ts')).href
);
const clock = new TurnClock();
const broker = new Broker({
  clock,
  hooks: {
    authenticate: ({ username }) => ({
      reasonCode: 0,
      identity: { attributes: { tenant: username } },
    }),
  },
});
const serve = broker.entrance(tenants === 0 ? {} : { mountPoint: `tenants/\${tenant}/` });
const unreached = {
  publishMessagesPerSecond: 1e8,
  publishBytesPerSecond: 1e12,
  retainedBytesMax: 1e9,
};
if (tenants > 0)
  broker.setClientLimits([{ kind: 'mountPoint', value: 'tenants/+/', ...unreached }]);

const backend = new Wire();
const subscription = {
  filter: '#',
  qos: 0,
  noLocal: false,
  retainAsPublished: false,
  retainHandling: 0,
} as const;
broker.accept(backend);
backend.send(bytesOf({ ...connect, clientId: 'backend' }));
backend.send(bytesOf({ type: PacketType.subscribe, packetId: 1, subscriptions: [subscription] }));
const fleet = Array.from({ length: devices }, (_, n) => {
  const wire = new Wire();
  serve(wire);
  wire.send(
    bytesOf({ ...connect, clientId: `d${n}`, username: `${devices + (n % (tenants || 1))}` }),
  );
  clock.turn();
  return {
    wire,
    packet: bytesOf({ ...publish, topic: `d${n}/value`, qos: 1, packetId: 1, retain }),
  };
});

process.on('message', () => {
  const [sent, before] = [broker.metrics.messagesSent, process.threadCpuUsage()];
  for (let pass = 0; pass < passes; pass += 1) {
    for (const { wire, packet } of fleet) {
      wire.send(packet);
      clock.turn();
    }
  }
  const { user, system } = process.threadCpuUsage(before);
  assert.equal(broker.metrics.messagesSent - sent, passes * devices);
  process.send!((user + system) / (passes * devices));
});
process.send!('ready');
