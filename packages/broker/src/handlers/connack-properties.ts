/** Builds the properties of a CONNACK that accepts an MQTT 5 client. */
import type { ConnackProperties, ConnectPacket } from '@godwit/protocol';
import type { Connection } from '../connection/connection.ts';
import type { AuthSuccess } from '../hooks/auth-method.ts';
import type { Welcome } from '../hooks/hook-types.ts';
import { receiveMaximumDefault } from '../session/paced-window.ts';

/** The result of a successful authentication. */
export type Acceptance = Welcome & Pick<AuthSuccess, 'data'>;

/** The CONNACK properties for limits and settings that differ from CONNECT or MQTT's defaults. */
export function negotiatedProperties(
  connection: Connection,
  packet: ConnectPacket,
  expirySeconds: number,
  keepAlive: number | undefined,
  packetBytesMax: number,
): ConnackProperties {
  const { limits } = connection.context;
  const properties: ConnackProperties = {};
  if (packet.clientId === '') properties.assignedClientIdentifier = connection.client.clientId;
  if (expirySeconds !== (packet.properties?.sessionExpiryInterval ?? 0)) {
    properties.sessionExpiryInterval = expirySeconds;
  }
  if (limits.receiveMaximum !== receiveMaximumDefault) {
    properties.receiveMaximum = limits.receiveMaximum;
  }
  if (limits.maximumQoS !== 2) properties.maximumQoS = limits.maximumQoS;
  if (packetBytesMax < 268_435_460) properties.maximumPacketSize = packetBytesMax;
  if (limits.topicAliasMaximum !== 0) properties.topicAliasMaximum = limits.topicAliasMaximum;
  if (keepAlive !== undefined) properties.serverKeepAlive = keepAlive;
  return properties;
}

/** The CONNACK properties that come from authentication. */
export function authProperties(
  connection: Connection,
  packet: ConnectPacket,
  { responseInformation, userProperties, data }: Acceptance,
): ConnackProperties {
  const properties: ConnackProperties = { userProperties };
  // [MQTT-3.1.2-28]
  if (packet.properties?.requestResponseInformation === true) {
    properties.responseInformation = responseInformation;
  }
  // [MQTT-4.12.0-5] [MQTT-4.12.0-6]
  if (connection.authentication !== null) {
    properties.authenticationMethod = connection.authentication.method.name;
    properties.authenticationData = data;
  }
  return properties;
}
