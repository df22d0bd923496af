/**
 * A stand-in for Azure IoT Hub, made from its documentation and never compared with the service. It
 * knows one device, and closes the connection for whatever the hub does not allow.
 */
import { type Packet, PacketType } from '@godwit/protocol';
import { systemClock } from '@godwit/runtime';
import { closingOn, type Habit, withHabits } from '@godwit/testkit/habits';
import { listenTcp } from '@godwit/transport/node';
import type { GodwitServer } from '../server.ts';
import { socketBroker } from '../server.ts';
import { startOwned } from '../start-owned.ts';

const payloadBytesMax = 256 * 1024;

/** The hub passes a retained message on without storing it, and grants at most QoS 1. */
const withoutRetainAndQos2: Habit = ({ toServer }) => ({
  fromClient(packet) {
    if (packet.type === PacketType.publish) packet.retain = false;
    if (packet.type === PacketType.subscribe)
      for (const one of packet.subscriptions) if (one.qos === 2) one.qos = 1;
    toServer(packet);
  },
});

export function startAzureIotHub(device: string): Promise<GodwitServer> {
  const prefix = `devices/${device}/messages`;
  const isRefused = (packet: Packet): boolean => {
    if (packet.type === PacketType.connect) {
      return (
        packet.protocolVersion !== 4 ||
        packet.clientId !== device ||
        packet.will?.topic.startsWith(`${prefix}/events/`) === false ||
        packet.username?.split('/')[1] !== device
      );
    }
    if (packet.type === PacketType.subscribe)
      return packet.subscriptions.some(({ filter }) => filter !== `${prefix}/devicebound/#`);
    if (packet.type !== PacketType.publish) return false;
    return (
      packet.qos === 2 ||
      packet.payload.length > payloadBytesMax ||
      !packet.topic.startsWith(`${prefix}/events/`)
    );
  };
  return startOwned(async fixture => {
    const { broker } = fixture.own(await socketBroker());
    const { port } = fixture.own(
      await listenTcp({ host: '127.0.0.1', port: 0 }, stream =>
        broker.accept(
          withHabits(stream, systemClock, [closingOn(isRefused), withoutRetainAndQos2]),
        ),
      ),
    );
    return { broker, port };
  });
}
