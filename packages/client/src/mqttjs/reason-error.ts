/** Errors as programs written for MQTT.js look at them: by a `code` of the server, or the system. */

import { reasonCodeName } from '@godwit/protocol/client';
import { type ErrorCode, MqttError } from '../errors.ts';
import type { ISubackPacket } from './packets.ts';

/** The server refused something; `code` is its reason code, or the return code of MQTT 3.x. */
export class ErrorWithReasonCode extends Error {
  readonly code: number;

  constructor(message: string, code: number, cause?: MqttError) {
    super(message, { cause });
    this.name = 'ErrorWithReasonCode';
    this.code = code;
  }
}

/** The server refused a filter. `code` is the first refusal; `packet.granted` lists all results. */
export class ErrorWithSubackPacket extends ErrorWithReasonCode {
  readonly packet: ISubackPacket;

  constructor(message: string, packet: ISubackPacket, cause?: MqttError) {
    super(message, packet.granted.find(code => code >= 0x80) ?? 0x80, cause);
    this.packet = packet;
  }
}

/** The text of each MQTT 3.x return code and MQTT 5.0 reason code, spelled as MQTT.js does. */
export const ReasonCodes: Readonly<Record<number, string>> = {
  ...Object.fromEntries(
    [0x10, 0x11, ...Array.from({ length: 35 }, (_, at) => 0x80 + at)].map(code => [
      code,
      reasonCodeName(code),
    ]),
  ),
  0: '',
  1: 'Unacceptable protocol version',
  2: 'Identifier rejected',
  3: 'Server unavailable',
  4: 'Bad username or password',
  5: 'Not authorized',
  145: 'Packet identifier in use',
};

/** Errors that programs recognize by their text, because MQTT.js gives them no code. */
const texts: Partial<Record<ErrorCode, string>> = {
  timeout: 'connack timeout',
  'keep-alive-timeout': 'Keepalive timeout',
  offline: 'No connection to broker',
  closed: 'Connection closed',
  'connection-lost': 'Connection closed',
};

const refusals: Partial<Record<ErrorCode, string>> = {
  'connect-refused': 'Connection refused',
  'publish-refused': 'Publish error',
  'subscribe-refused': 'Subscribe error',
};

/** Reason codes of CONNACK by the return codes of 3.x, from 1 on. */
const returnCodes = [0x84, 0x85, 0x88, 0x86, 0x87];

/** The MQTT 3.x return code for a CONNACK reason code. */
export function returnCodeOf(reasonCode: number): number {
  return returnCodes.indexOf(reasonCode) + 1;
}

/** The same error as MQTT.js would tell it; its `cause` is ours. */
export function told(error: Error, protocolVersion: number): Error {
  if (!(error instanceof MqttError)) return error;
  const { code, reasonCode = 0x80, cause } = error;
  const refusal = refusals[code];
  if (refusal !== undefined) {
    const isReturnCode = code === 'connect-refused' && protocolVersion < 5;
    const number = isReturnCode ? returnCodeOf(reasonCode) : reasonCode;
    const text = isGivenUp(error) ? error.message : ReasonCodes[number];
    return new ErrorWithReasonCode(`${refusal}: ${text}`, number, error);
  }
  if (causes.includes(code) && cause instanceof Error) return cause;
  error.message = texts[code] ?? error.message;
  return error;
}

/** Whether a message failed because the server closed the connection on every try. */
function isGivenUp({ code, cause }: MqttError): boolean {
  return code === 'publish-refused' && cause !== undefined;
}

/** Errors that say less than their cause. */
const causes: readonly ErrorCode[] = ['connect-failed', 'connection-lost', 'aborted'];

/**
 * A connection that ends without an error code of the system, as every WebSocket of a page does, is
 * no 'error' to MQTT.js, but a 'close': programs end the client when they hear of an 'error'.
 */
export function isPlainEnd({ code, cause }: MqttError): boolean {
  if (code === 'server-disconnected') return true;
  return causes.includes(code) && !(cause instanceof Error && 'code' in cause);
}

/**
 * Whether MQTT.js tells an error to a callback only: programs take an 'error' for the end of the
 * connection.
 */
export function isUntold(error: Error): boolean {
  if (error instanceof ErrorWithSubackPacket) return true;
  return error instanceof MqttError && untold.includes(error.code) && !isGivenUp(error);
}

const untold: readonly ErrorCode[] = [
  ...(['closed', 'aborted', 'offline', 'expired', 'connection-lost'] as const),
  ...(['publish-refused', 'subscribe-refused'] as const),
];
