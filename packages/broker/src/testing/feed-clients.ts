/** Short forms for what readers of streams and workers of queues do in tests. */
import { PacketType, type PublishPacket, type QoS, type UserProperty } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import { arrivedAt, textOf } from './test-broker.ts';

/** A received message. Its user properties are among its fields. */
export interface Fed
  extends Partial<Record<'offset' | 'ts' | 'skipped' | 'reset' | 'attempt', string>> {
  readonly text: string;
  readonly packet: PublishPacket;
}

/** Subscribes, with `start` as the property `stream-offset`. @returns SUBACK's reason code */
export async function asked(
  client: RawClient,
  filter: string,
  {
    qos = 1,
    start,
    properties = [],
  }: { qos?: QoS; start?: string; properties?: UserProperty[] } = {},
): Promise<number> {
  const options = { qos, noLocal: false, retainAsPublished: false, retainHandling: 0 } as const;
  const userProperties: UserProperty[] =
    start === undefined ? properties : [['stream-offset', start]];
  const subscriptions = [{ filter, ...options }];
  client.send({
    type: PacketType.subscribe,
    packetId: 1,
    subscriptions,
    properties: { userProperties },
  });
  return (await client.expect(PacketType.suback, { timeoutMs: 5000 })).reasonCodes[0];
}

/** The messages that arrive without time passing. None is acknowledged. */
export async function fedAt(client: RawClient): Promise<Fed[]> {
  const packets = (await arrivedAt(client)).filter(packet => packet.type === PacketType.publish);
  return packets.map(packet => ({
    ...Object.fromEntries(packet.properties?.userProperties ?? []),
    text: textOf(packet),
    packet,
  }));
}

export function answer(client: RawClient, { packet }: Fed, reasonCode = 0): void {
  client.send({ type: PacketType.puback, packetId: packet.packetId, reasonCode });
}
