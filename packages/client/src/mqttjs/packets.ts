/** Packets as MQTT.js passes them to listeners and callbacks. Types only. */

import type { QoS } from '@godwit/protocol/client';
import type { MqttJsPayload } from './payload.ts';
import type { MqttJsProperties } from './properties.ts';

export interface IPublishPacket {
  readonly cmd: 'publish';
  readonly topic: string;
  readonly payload: MqttJsPayload;
  readonly qos: QoS;
  readonly retain: boolean;
  readonly dup: boolean;
  /** Only for QoS 1 and 2. */
  readonly messageId?: number;
  readonly properties?: MqttJsProperties;
}

/** The properties of CONNACK. */
export interface ServerProperties extends AckProperties {
  readonly [name: string]: unknown;
  readonly sessionExpiryInterval?: number;
  readonly receiveMaximum?: number;
  readonly maximumQoS?: number;
  readonly maximumPacketSize?: number;
  readonly topicAliasMaximum?: number;
  readonly serverKeepAlive?: number;
  readonly retainAvailable?: boolean;
  readonly wildcardSubscriptionAvailable?: boolean;
  readonly subscriptionIdentifiersAvailable?: boolean;
  readonly sharedSubscriptionAvailable?: boolean;
  readonly assignedClientIdentifier?: string;
  readonly responseInformation?: string;
  readonly serverReference?: string;
}

interface AckProperties extends Pick<MqttJsProperties, 'userProperties'> {
  readonly reasonString?: string;
}

export interface IConnackPacket {
  readonly cmd: 'connack';
  readonly sessionPresent: boolean;
  /** The result in MQTT 5.0. */
  readonly reasonCode: number;
  /** The result in MQTT 3.x. */
  readonly returnCode: number;
  readonly properties?: ServerProperties;
}

export interface IDisconnectPacket {
  readonly cmd: 'disconnect';
  readonly reasonCode?: number;
  readonly properties?: {
    readonly reasonString?: string;
    readonly serverReference?: string;
    readonly userProperties?: MqttJsProperties['userProperties'];
  };
}

/** A published QoS 1 or 2 message with the server's reason code. */
export interface IAckPacket extends Omit<IPublishPacket, 'payload'> {
  readonly payload: string | Uint8Array;
  readonly messageId: number;
  readonly reasonCode: number;
}

/** The server's result for one filter. */
export interface ISubscriptionGrant {
  readonly topic: string;
  readonly qos: number;
  readonly nl?: boolean;
  readonly rap?: boolean;
  readonly rh?: number;
}

export interface ISubackPacket {
  readonly cmd: 'suback';
  readonly messageId: number;
  /** The granted QoS or the reason code of each filter. */
  readonly granted: number[];
  readonly properties?: AckProperties;
}

export interface IAuthPacket {
  readonly cmd: 'auth';
  readonly reasonCode: number;
  readonly properties?: { authenticationMethod?: string; authenticationData?: Uint8Array };
}

type OtherPacket =
  | {
      cmd: 'connect';
      clientId: string;
      protocolVersion: number;
      clean: boolean;
      keepalive: number;
      username?: string;
    }
  | { cmd: 'subscribe'; subscriptions: ISubscriptionGrant[] }
  | { cmd: 'unsubscribe'; unsubscriptions: string[] }
  | { cmd: 'unsuback'; granted?: number[] }
  | { cmd: 'puback' | 'pubrec' | 'pubrel' | 'pubcomp'; reasonCode?: number }
  | { cmd: 'pingreq' | 'pingresp' };

/** Any packet; `cmd` says which. */
export type Packet = (
  | IPublishPacket
  | IConnackPacket
  | IDisconnectPacket
  | IAckPacket
  | ISubackPacket
  | IAuthPacket
  | (OtherPacket & { properties?: AckProperties })
) & { readonly messageId?: number };
