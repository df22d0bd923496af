/** What programs hand to the calls of a client, in all the forms that MQTT.js takes it in. */
import type { QoS } from '@godwit/protocol/client';
import type { CloseOptions } from '../call-options.ts';
import { expiryMs } from './options.ts';
import type { MqttJsProperties } from './properties.ts';

export interface IClientPublishOptions {
  qos?: QoS;
  retain?: boolean;
  /** Of MQTT 5.0, and without effect before. */
  properties?: MqttJsProperties;
  /** Without effect: the client knows what it sends again. */
  dup?: boolean;
}

export interface IClientSubscribeOptions {
  qos?: QoS;
  nl?: boolean;
  rap?: boolean;
  rh?: 0 | 1 | 2;
  properties?: Pick<MqttJsProperties, 'userProperties'> & { subscriptionIdentifier?: number };
}

/** Filters with the options of each; `resubscribe: true` asks again for those there are. */
export type ISubscriptionMap = Readonly<Record<string, IClientSubscribeOptions | boolean>>;

/** Of DISCONNECT; MQTT 5.0 only, and without effect before. */
export interface IDisconnectOptions {
  reasonCode?: number;
  properties?: { reasonString?: string; sessionExpiryInterval?: number };
}

export type Filters = string | readonly string[] | ISubscriptionMap;
export type Payload = string | Uint8Array | null | undefined;

/** @throws TypeError */
export function payloadOf(message: Payload): string | Uint8Array {
  if (message == null) return '';
  if (typeof message === 'string' || message instanceof Uint8Array) return message;
  throw new TypeError(
    `the payload is of type ${typeof message}; expected a string or a Buffer: use String() or JSON.stringify()`,
  );
}

export function isForced(filters: Filters): boolean {
  return typeof filters === 'object' && 'resubscribe' in filters && filters.resubscribe === true;
}

/** Every filter with its options. */
export function wishesOf(
  filters: Filters,
  options: IClientSubscribeOptions,
): [string, IClientSubscribeOptions][] {
  if (typeof filters === 'string') return [[filters, options]];
  if (isList(filters)) return filters.map(filter => [filter, options]);
  return Object.entries(filters).flatMap(([filter, wish]) =>
    typeof wish === 'object' ? [[filter, wish]] : [],
  );
}

function isList(filters: readonly string[] | ISubscriptionMap): filters is readonly string[] {
  return Array.isArray(filters);
}

export function closeOptions({ reasonCode, properties = {} }: IDisconnectOptions): CloseOptions {
  const { reasonString, sessionExpiryInterval: expiry } = properties;
  return {
    reasonCode,
    reasonString,
    sessionExpiryMs: expiry === undefined ? undefined : expiryMs(expiry),
  };
}
