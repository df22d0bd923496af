/** Answers a broken protocol or a failed handler. Either ends only the connection concerned. */
import {
  type FrameReader,
  PacketType,
  ProtocolError,
  type ProtocolVersion,
  ReasonCode,
} from '@godwit/protocol';
import type { HookRunner } from '../hooks/hook-runner.ts';
import type { ClientInfo } from '../hooks/hook-types.ts';
import { Phase } from './phase.ts';
import { protocolLevel } from './raw-packets.ts';

interface FaultyConnection {
  readonly phase: Phase;
  readonly client: ClientInfo;
  readonly reader: FrameReader;
  version: ProtocolVersion;
  refuse(reasonCode: number): void;
  disconnect(reasonCode: number): void;
  terminate(): void;
}

/** Reports `error` and ends the connection, with a reason code if the client can be told one. */
export function endWithFault(
  connection: FaultyConnection,
  error: unknown,
  runner: HookRunner,
): void {
  const isProtocolError = error instanceof ProtocolError;
  const reasonCode = isProtocolError ? error.reasonCode : ReasonCode.implementationSpecificError;
  runner.report(connection.client, reasonCode, error);
  if (connection.phase !== Phase.connecting) connection.disconnect(reasonCode);
  else if (connection.client.clientId !== '') connection.refuse(reasonCode);
  else if (connection.reader.header >> 4 !== PacketType.connect) connection.terminate();
  else refuseUndecoded(connection, reasonCode);
}

/** Answers a CONNECT that could not be decoded, in the format of the version it names. */
function refuseUndecoded(connection: FaultyConnection, reasonCode: number): void {
  const level = protocolLevel(connection.reader);
  connection.version = level >= 5 ? 5 : 4;
  if (level >= 5 || reasonCode === ReasonCode.unsupportedProtocolVersion) {
    connection.refuse(reasonCode);
  } else connection.terminate();
}
