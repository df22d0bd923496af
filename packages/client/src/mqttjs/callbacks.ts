/** The callback types, named as in MQTT.js. Types only. */

import type {
  IAckPacket,
  IConnackPacket,
  IDisconnectPacket,
  IPublishPacket,
  ISubackPacket,
  ISubscriptionGrant,
  Packet,
} from './packets/packets.ts';
import type { MessagePayload } from './payload/payload.ts';

export type DoneCallback = (error?: Error) => void;
export type PacketCallback = (error?: Error, packet?: IAckPacket) => void;
export type ClientSubscribeCallback = (
  error: Error | null,
  granted?: ISubscriptionGrant[],
  packet?: ISubackPacket,
) => void;
export type OnConnectCallback = (packet: IConnackPacket) => void;
export type OnMessageCallback = (
  topic: string,
  payload: MessagePayload,
  packet: IPublishPacket,
) => void;
export type OnErrorCallback = (error: Error) => void;
export type OnDisconnectCallback = (packet: IDisconnectPacket) => void;
export type OnPacketCallback = (packet: Packet) => void;
export type GenericCallback<T> = (error?: Error, result?: T) => void;
export type CloseCallback = (error?: Error) => void;
export type VoidCallback = () => void;
export type Callback = () => void;
export type OnCloseCallback = () => void;
export type StorePutCallback = () => void;
/**
 * Decides the reason code of PUBACK or PUBREC: `done(code)`, `done(null, code)` or `done(error)`.
 */
export type AckHandler = (
  topic: string,
  payload: MessagePayload,
  packet: IPublishPacket,
  done: (error: Error | number | null, code?: number) => void,
) => void;

/** The events of a client and the arguments of their listeners. */
export interface MqttClientEventCallbacks {
  connect(packet: IConnackPacket): void;
  // biome-ignore lint/suspicious/noExplicitAny: existing programs rely on it, as in JSON.parse(payload)
  message(topic: string, payload: any, packet: IPublishPacket): void;
  packetsend(packet: Packet): void;
  packetreceive(packet: Packet): void;
  disconnect(packet: IDisconnectPacket): void;
  // biome-ignore lint/suspicious/noExplicitAny: a number from the server or a text from the system
  error(error: Error & { code?: any }): void;
  close(): void;
  end(): void;
  reconnect(): void;
  offline(): void;
  /** `end()` has waited for messages in flight, and the last one is acknowledged. */
  outgoingEmpty(): void;
}
