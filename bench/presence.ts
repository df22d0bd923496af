/** What presence and stamps cost, each beside the nearest thing that a user could do without them. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { Broker, type BrokerOptions } from '@godwit/broker';
import { createBroker } from '@godwit/broker/node';
import { encodePacket, type Packet, PacketType } from '@godwit/protocol';
import { openEngine } from '@godwit/storage-local';
import { until } from '@godwit/testkit';
import { TurnClock, Wire } from './core-cost.ts';
import { median } from './report.ts';

const rounds = 9;
const payload = new Uint8Array(64);
const bytesOf = (packet: Packet): Uint8Array => encodePacket(packet, 5)!;
const connect = {
  type: PacketType.connect,
  protocolVersion: 5,
  keepAlive: 0,
  cleanStart: true,
} as const;
const publish = {
  type: PacketType.publish,
  payload,
  qos: 0,
  retain: false,
  dup: false,
  packetId: 0,
} as const;

/** Does some work, and returns how many connects or messages it was. */
type Work = () => number;

/** A broker with one subscriber to `filter`, and a function that connects a client to it. */
function stage(options: BrokerOptions, filter: string): [TurnClock, (first: Uint8Array) => Wire] {
  const clock = new TurnClock();
  const broker = new Broker({ ...options, clock });
  const open = (first: Uint8Array): Wire => {
    const wire = new Wire();
    broker.accept(wire);
    wire.send(first);
    clock.turn();
    return wire;
  };
  const subscription = {
    filter,
    qos: 0,
    noLocal: false,
    retainAsPublished: false,
    retainHandling: 0,
  } as const;
  open(bytesOf({ ...connect, clientId: '' })).send(
    bytesOf({ type: PacketType.subscribe, packetId: 1, subscriptions: [subscription] }),
  );
  return [clock, open];
}

/** Clients connect and lose their connections. Without presence, each reports that itself. */
function connects(hasPresence: boolean): Work {
  const [clock, open] = stage(
    hasPresence ? { presence: {} } : {},
    hasPresence ? '$presence/#' : 'state/#',
  );
  const firsts = Array.from({ length: 5000 }, (_, n) => {
    const [clientId, topic] = [`device-${n}`, `state/device-${n}`];
    if (hasPresence) return bytesOf({ ...connect, clientId });
    const state = { topic, payload, qos: 1, retain: true } as const;
    return Buffer.concat([
      bytesOf({ ...connect, clientId, will: state }),
      bytesOf({ ...publish, ...state, packetId: 1 }),
    ]);
  });
  return () => {
    for (const first of firsts) {
      open(first).destroy();
      clock.turn();
    }
    return firsts.length;
  };
}

function messages(options: BrokerOptions, topic: string): Work {
  const [clock, open] = stage(options, '#');
  const wire = open(bytesOf({ ...connect, clientId: 'publisher' }));
  const chunk = Buffer.concat(Array(100).fill(bytesOf({ ...publish, topic })));
  return () => {
    for (let n = 0; n < 500; n += 1) {
      wire.send(chunk);
      clock.turn();
    }
    return 50_000;
  };
}

function compare(title: string, ours: Work, baseline: Work): void {
  const costUs = (work: Work): number => {
    const before = process.threadCpuUsage();
    const count = work();
    const { user, system } = process.threadCpuUsage(before);
    return (user + system) / count;
  };
  const pairs = Array.from({ length: rounds + 2 }, () => [costUs(ours), costUs(baseline)]).slice(2);
  const [own, other] = [0, 1].map(at => median(pairs.map(pair => pair[at])));
  console.log(
    `${title}: ${own.toFixed(2)} µs against ${other.toFixed(2)}, ratio ${(own / other).toFixed(2)}`,
  );
}

/** Starts a broker on records that all say online, as after a crash. */
async function recovery(count: number): Promise<void> {
  const dataDir = mkdtempSync(join(tmpdir(), 'godwit-presence-'));
  const before = await createBroker({ engine: await openEngine(dataDir) });
  for (let n = 0; n < count; n += 1) {
    const record = JSON.stringify({
      online: true,
      clientid: `device-${n}`,
      connected_at: 0,
      ts: 0,
    });
    before.publish(`$presence/device-${n}`, record, { qos: 1, retain: true });
    if (n % 1000 === 0) await new Promise(setImmediate);
  }
  await before.close();
  const broker = await createBroker({ engine: await openEngine(dataDir), presence: {} });
  const [startMs, delay] = [performance.now(), monitorEventLoopDelay({ resolution: 1 })];
  const isOnline = (n: number): boolean =>
    Buffer.from(broker.inspector.retainedMessage(`$presence/device-${n}`)!.payload).includes(
      '"online":true',
    );
  let corrected = 0;
  delay.enable();
  await until(() => {
    while (corrected < count && !isOnline(corrected)) corrected += 1;
    return corrected === count;
  });
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  console.log(
    `${count} stale records: ${seconds} s; 99 % of the loop's turns within ${(delay.percentile(99) / 1e6).toFixed(0)} ms`,
  );
  await broker.close();
  rmSync(dataDir, { recursive: true });
}

const stamps: BrokerOptions = { topics: { stamp: [{ filter: 'site/#' }] } };
compare('presence, beside a will and a retained message', connects(true), connects(false));
compare(
  'a stamp, beside an onPublish hook',
  messages(stamps, 'site/a'),
  messages({ hooks: { onPublish() {} } }, 'site/a'),
);
compare(
  'another topic, beside no stamp rule',
  messages(stamps, 'other/a'),
  messages({}, 'other/a'),
);
await recovery(100_000);
