/**
 * The last part of every simulation: a device uploads slowly, sends a backlog and pings while the
 * broker's process stands still. It keeps the protocol, so it must stay connected and get every
 * answer. The model checks its packets like any others.
 */
import {
  encodePacket,
  PacketType,
  type ProtocolVersion,
  type PublishPacket,
} from '@godwit/protocol';
import { RawClient } from '@godwit/testkit';
import type { World } from './world/world.ts';

/** No filter of the other clients matches this topic. */
const topic = '$field/data';
const patience = { timeoutMs: 30_000 };

export class FieldDevice {
  readonly #world: World;
  readonly #version: ProtocolVersion;
  readonly #keepAliveMs: number;
  readonly #client: RawClient;
  #packetId = 0;

  constructor(world: World) {
    const { random, clock } = world;
    this.#world = world;
    this.#version = random.pick([3, 4, 4, 5]);
    this.#keepAliveMs = random.pick([1_000, 2_000, 5_000]);
    this.#client = new RawClient(world.straight('device'), { clock, version: this.#version });
  }

  /** @throws AssertionError if an answer is missing or the connection ends */
  async run(): Promise<void> {
    const { random, trace } = this.#world;
    trace.add('field device');
    this.#client.send({
      ...{ type: PacketType.connect, clientId: 'device', cleanStart: true },
      protocolVersion: this.#version,
      keepAlive: this.#keepAliveMs / 1000,
    });
    await this.#client.expect(PacketType.connack, { timeoutMs: this.#world.leaseCheckMs });
    const acts = [
      () => this.#uploadSlowly(),
      () => this.#sendBacklog(),
      () => this.#pingDuringStall(),
    ];
    for (const act of random.shuffle(acts)) await act();
  }

  /** RETAIN makes the acknowledgement wait for the disk. */
  #nextMessage(): PublishPacket {
    this.#packetId += 1;
    const packetId = this.#packetId;
    const payload = new TextEncoder().encode(`field${packetId} reading`);
    return { type: PacketType.publish, topic, payload, qos: 1, retain: true, dup: false, packetId };
  }

  async #uploadSlowly(): Promise<void> {
    const { random, clock } = this.#world;
    const message = this.#nextMessage();
    const bytes = encodePacket(message, this.#version)!;
    for (let at = 0; at < bytes.length; at += 5) {
      await clock.advance(random.int(0, this.#keepAliveMs / 2));
      this.#client.send(bytes.subarray(at, at + 5));
    }
    await this.#acknowledged([message]);
  }

  async #sendBacklog(): Promise<void> {
    if (this.#version === 5) return;
    const length = this.#world.random.pick([8, 30, 120]);
    const backlog = Array.from({ length }, () => this.#nextMessage());
    for (const message of backlog) this.#client.send(message);
    await this.#acknowledged(backlog);
  }

  async #pingDuringStall(): Promise<void> {
    const { random, clock } = this.#world;
    await clock.advance(random.int(0, this.#keepAliveMs / 2));
    this.#client.send({ type: PacketType.pingreq });
    clock.stall(random.pick([700, 4_000, 60_000]));
    await this.#client.expect(PacketType.pingresp, { timeoutMs: this.#world.leaseCheckMs });
  }

  async #acknowledged(messages: readonly PublishPacket[]): Promise<void> {
    for (const { packetId } of messages) {
      await this.#client.expect({ type: PacketType.puback, packetId }, patience);
    }
  }
}
