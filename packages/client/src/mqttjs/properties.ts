/** The properties of a message as MQTT.js writes them, and as they are written here. */
import type { ConnackPacket, PublishProperties } from '@godwit/protocol/client';
import type { PublishInit, UserProperties } from '../call-options.ts';
import { platform } from './platform.ts';

export interface MqttJsProperties {
  payloadFormatIndicator?: boolean;
  /** Seconds. */
  messageExpiryInterval?: number;
  responseTopic?: string;
  correlationData?: Uint8Array;
  userProperties?: Readonly<Record<string, string | readonly string[]>>;
  contentType?: string;
  /** 1 to 65,535; a later message with the same one, and the topic '', goes to the same topic. */
  topicAlias?: number;
  /** Of received messages only. */
  subscriptionIdentifier?: number | readonly number[];
}

export function publishInit(properties: MqttJsProperties = {}): PublishInit {
  const { messageExpiryInterval: expiry, payloadFormatIndicator: isText } = properties;
  return {
    payloadFormatIndicator: isText === undefined ? undefined : isText ? 1 : 0,
    expiryMs: expiry === undefined ? undefined : expiry * 1000,
    responseTopic: properties.responseTopic,
    correlationData: properties.correlationData,
    contentType: properties.contentType,
    userProperties: userProperties(properties.userProperties),
  };
}

function userProperties(byName: MqttJsProperties['userProperties']): UserProperties | undefined {
  if (byName === undefined) return undefined;
  return Object.entries(byName).flatMap(([name, values]) =>
    [values].flat().map(value => [name, String(value)] as const),
  );
}

/**
 * Of a received message; undefined when it has none.
 * @param known identifiers that the program gave to its subscriptions; others are the client's own
 */
export function mqttJsProperties(
  properties: PublishProperties,
  known: ReadonlySet<number | undefined>,
): MqttJsProperties | undefined {
  const { userProperties = [], subscriptionIdentifiers = [], ...rest } = properties;
  const identifiers = subscriptionIdentifiers.filter(id => known.has(id));
  const { payloadFormatIndicator, correlationData, topicAlias: _, ...plain } = rest;
  const found: MqttJsProperties = { ...plain };
  if (payloadFormatIndicator !== undefined) {
    found.payloadFormatIndicator = payloadFormatIndicator === 1;
  }
  if (correlationData !== undefined) found.correlationData = platform.payload(correlationData);
  if (identifiers.length > 0) {
    found.subscriptionIdentifier = identifiers.length > 1 ? identifiers : identifiers[0];
  }
  if (userProperties.length > 0) found.userProperties = named(userProperties);
  return Object.keys(found).length > 0 ? found : undefined;
}

/** Of the server's answer to CONNECT. */
export function connackProperties({
  userProperties,
  ...properties
}: NonNullable<ConnackPacket['properties']>): Readonly<Record<string, unknown>> {
  return userProperties ? { ...properties, userProperties: named(userProperties) } : properties;
}

function named(userProperties: UserProperties): Record<string, string | readonly string[]> {
  const byName = new Map<string, string | string[]>();
  for (const [name, value] of userProperties) {
    const there = byName.get(name);
    byName.set(name, there === undefined ? value : [there, value].flat());
  }
  return Object.fromEntries(byName);
}
