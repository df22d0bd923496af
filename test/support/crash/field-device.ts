/**
 * An MQTT 3.1.1 device that uploads slowly, sends a backlog at once, and pings while the broker's
 * process is frozen. It keeps the protocol, so it must stay connected and get every answer.
 */
import { encodePacket, PacketType, type PublishPacket } from '@godwit/protocol';
import { type Clock, sleep } from '@godwit/runtime';
import { RawClient } from '@godwit/testkit';
import { connectTcp } from '@godwit/transport/node';
import type { Life } from './victim.ts';

const keepAlive = 2;
/** The upload and the freeze each take this many steps, which is longer than 1.5 × keep alive. */
const steps = 18;
const stepMs = 250;
const backlog = 3000;
const patience = { timeoutMs: 30_000 };

/** @throws AssertionError if an answer is missing or the connection ends */
export async function runFieldDevice(life: Life, clock: Clock): Promise<void> {
  const stream = await connectTcp({ host: '127.0.0.1', port: await life.listening });
  const client = new RawClient(stream, { clock, version: 4 });
  try {
    await client.connect({ clientId: 'device', protocolVersion: 4, keepAlive });
    const first = reading(1);
    for (let at = 0; at < steps; at += 1) {
      client.send(first.subarray(at, at + 1));
      await sleep(clock, stepMs);
    }
    client.send(first.subarray(steps));
    await client.expect(PacketType.puback, patience);

    const thaw = life.freeze?.();
    for (let step = 0; step < steps; step += 1) {
      client.send({ type: PacketType.pingreq });
      await sleep(clock, stepMs);
    }
    thaw?.();
    for (let step = 0; step < steps; step += 1) await client.expect(PacketType.pingresp, patience);

    for (let packetId = 1; packetId <= backlog; packetId += 1) client.send(reading(packetId));
    for (let packetId = 1; packetId <= backlog; packetId += 1) {
      await client.expect({ type: PacketType.puback, packetId }, patience);
    }
  } finally {
    stream.destroy();
  }
}

/** RETAIN makes the acknowledgement wait for the disk. */
function reading(packetId: number): Uint8Array {
  const packet: PublishPacket = {
    type: PacketType.publish,
    topic: 'field/data',
    payload: Buffer.from(`reading ${packetId}`),
    qos: 1,
    retain: true,
    dup: false,
    packetId,
  };
  return encodePacket(packet, 4)!;
}
