/** Compares the processor time of two brokers in one process, without sockets. */
import { Broker, type BrokerOptions, type PayloadSchema } from '@godwit/broker';
import { encodePacket, type Packet, PacketType } from '@godwit/protocol';
import { TurnClock, Wire } from './core-cost.ts';
import { median } from './report.ts';

const rounds = 9;
export const payload: Uint8Array = new Uint8Array(64);
export const bytesOf = (packet: Packet): Uint8Array => encodePacket(packet, 5)!;
export const connect = {
  type: PacketType.connect as typeof PacketType.connect,
  protocolVersion: 5,
  keepAlive: 0,
  cleanStart: true,
} as const;
export const publish = {
  type: PacketType.publish as typeof PacketType.publish,
  payload: payload as Uint8Array,
  qos: 0,
  retain: false,
  dup: false,
  packetId: 0,
} as const;

type StageOptions = BrokerOptions & { readonly schemas?: readonly PayloadSchema[] };

/** Does some work, and returns how many connects or messages it was. */
export type Work = () => number;

/** A broker with one subscriber to `filter`, and a function that connects a client to it. */
export function stage(
  options: StageOptions,
  filter: string,
): [TurnClock, (first: Uint8Array) => Wire] {
  const clock = new TurnClock();
  const { schemas = [], ...others } = options;
  const broker = new Broker({ ...others, clock });
  broker.setSchemas(schemas);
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

export function messages(options: StageOptions, topic: string, body: Uint8Array = payload): Work {
  const [clock, open] = stage(options, '#');
  const wire = open(bytesOf({ ...connect, clientId: 'publisher' }));
  const chunk = Buffer.concat(Array(100).fill(bytesOf({ ...publish, topic, payload: body })));
  return () => {
    for (let n = 0; n < 500; n += 1) {
      wire.send(chunk);
      clock.turn();
    }
    return 50_000;
  };
}

export function compare(title: string, ours: Work, baseline: Work): void {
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
