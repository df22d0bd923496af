/**
 * Enhanced authentication (section 4.12). It carries data between a client and its chosen method,
 * before CONNACK and at each re-authentication. Only the method interprets the data.
 */
import {
  type AuthPacket,
  type AuthProperties,
  type ConnectPacket,
  decodePacket,
  PacketType,
  ProtocolError,
  ReasonCode,
} from '@godwit/protocol';
import { isReasonCodeOf } from '@godwit/protocol/internal';
import { Authentication } from '../connection/authentication.ts';
import type { Connection } from '../connection/connection.ts';
import { Phase } from '../connection/phase.ts';
import { checkedRefusal, isPending, timedOut, whenAnswered } from '../hooks/answers.ts';
import type { AuthRequest, AuthStep, AuthSuccess } from '../hooks/auth-method.ts';
import { changedClient, copyClient, copyUserProperties } from '../hooks/hook-arguments.ts';
import type { ConnectRefusal } from '../hooks/hook-types.ts';
import type { PermissionContext } from '../permissions/permission-context.ts';
import { losesSubscriptions } from '../permissions/reauthorize.ts';
import type { Limits } from '../settings/limits.ts';
import { PendingLogin } from './pending-login.ts';

interface AuthContext extends PermissionContext {
  readonly limits: Limits;
}

/** The refusal for a method that times out. */
const noAnswer: ConnectRefusal = { reasonCode: ReasonCode.serverUnavailable };

/** Continues a CONNECT after successful authentication. */
type Admit = (
  connection: Connection,
  packet: ConnectPacket,
  success: AuthSuccess,
) => void | Promise<void>;

export class AuthHandler {
  readonly #context: AuthContext;
  readonly #admit: Admit;

  constructor(context: AuthContext, admit: Admit) {
    const { authMethods = [] } = context.hooks;
    this.#context = context;
    if (new Set(authMethods.map(({ name }) => name)).size < authMethods.length) {
      throw new RangeError('hooks.authMethods: two methods have the same name');
    }
    this.#admit = admit;
  }

  /** Starts authentication for a CONNECT that names a method. */
  onConnect(
    connection: Connection,
    packet: ConnectPacket,
    methodName: string,
    http: AuthRequest['http'],
  ): void | Promise<void> {
    const method = this.#context.hooks.authMethods?.find(({ name }) => name === methodName);
    if (method === undefined) {
      // [MQTT-4.12.0-1]
      const why = `it asks for the method ${JSON.stringify(methodName)}`;
      connection.refuseFor(why, ReasonCode.badAuthenticationMethod);
      return undefined;
    }
    const { userProperties, authenticationData } = packet.properties!;
    const authentication = new Authentication(method, packet);
    connection.authentication = authentication;
    const request = { ...requestOf(connection, userProperties), ...(http && { http }) };
    return this.#begin(connection, authentication, request, authenticationData);
  }

  /** Handles an AUTH, before or after CONNACK. */
  onAuth(connection: Connection): void | Promise<void> {
    const { bytes, header, bodyStart, end } = connection.reader;
    const packet = decodePacket(bytes, header, bodyStart, end, connection.version) as AuthPacket;
    const { authentication } = connection;
    // [MQTT-4.12.0-7]
    if (authentication === null) {
      throw new ProtocolError(ReasonCode.protocolError, 'AUTH without a method in CONNECT');
    }
    // [MQTT-4.12.0-5] [MQTT-4.12.1-1]
    if (packet.properties?.authenticationMethod !== authentication.method.name) {
      throw new ProtocolError(ReasonCode.protocolError, 'AUTH and CONNECT name different methods');
    }
    // A second re-authentication must wait for the first. [MQTT-4.12.0-3] [MQTT-4.12.1-1]
    const isBegun = authentication.exchange !== null;
    const due = isBegun ? ReasonCode.continueAuthentication : ReasonCode.reAuthenticate;
    if (packet.reasonCode !== due) {
      throw new ProtocolError(
        ReasonCode.protocolError,
        `AUTH has ${packet.reasonCode}, not ${due}`,
      );
    }
    const { userProperties, authenticationData } = packet.properties!;
    if (isBegun) return this.#step(connection, authentication, authenticationData);
    authentication.challenges = 0;
    const request = requestOf(connection, userProperties);
    return this.#begin(connection, authentication, request, authenticationData);
  }

  #begin(
    connection: Connection,
    authentication: Authentication,
    request: AuthRequest,
    data: Uint8Array | undefined,
  ): void | Promise<void> {
    const begun = authentication.method.begin(request);
    return whenAnswered(this.#context.hookRunner.withinTime(begun, timedOut), exchange => {
      if (connection.phase >= Phase.closing) return undefined;
      if (exchange === timedOut) return this.#refuse(connection, noAnswer);
      authentication.exchange = exchange;
      return this.#step(connection, authentication, data);
    });
  }

  #step(
    connection: Connection,
    authentication: Authentication,
    data: Uint8Array | undefined,
  ): void | Promise<void> {
    const login = connection.phase === Phase.connecting ? new PendingLogin(connection) : undefined;
    const asked = authentication.exchange!.next(data, login?.attempt);
    const step = this.#context.hookRunner.withinTime(asked, noAnswer, login);
    const answered = (answer: AuthStep): void | Promise<void> => {
      login?.end();
      // The client may have left while the method was running.
      if (connection.phase >= Phase.closing) return undefined;
      return this.#answer(connection, authentication, answer);
    };
    return isPending(step) ? step.then(answered) : answered(step);
  }

  #answer(
    connection: Connection,
    authentication: Authentication,
    step: AuthStep,
  ): void | Promise<void> {
    switch (step.reasonCode) {
      case ReasonCode.success:
        return this.#succeed(connection, authentication, step);
      case ReasonCode.continueAuthentication:
        if (authentication.challenges === this.#context.limits.authChallengesMax) {
          this.#context.metrics.authChallengesExceeded += 1;
          return this.#refuse(connection, { reasonCode: ReasonCode.notAuthorized });
        }
        authentication.challenges += 1;
        // [MQTT-4.12.0-2]
        return this.#send(connection, authentication, step);
      default:
        return this.#refuse(connection, checkedRefusal(step, PacketType.connack));
    }
  }

  #succeed(
    connection: Connection,
    authentication: Authentication,
    success: AuthSuccess,
  ): void | Promise<void> {
    const { connect } = authentication;
    if (typeof success.username !== 'string') {
      throw new TypeError(`${authentication.method.name}: success without username`);
    }
    authentication.exchange = null;
    authentication.connect = null;
    if (connect !== null) return this.#admit(connection, connect, success);
    // The permissions and subscriptions belong to the original user.
    if (success.username !== connection.client.username) {
      return this.#refuse(connection, { reasonCode: ReasonCode.notAuthorized });
    }
    // The new credentials may carry different permissions.
    const { client } = connection;
    connection.client = changedClient(client, { identity: success.identity });
    connection.permitUntil(success.expiresAtMs);
    const answered = (isLost: boolean): void => {
      if (isLost) {
        this.#context.metrics.authenticationsRefused += 1;
        connection.disconnectForNow(ReasonCode.notAuthorized);
      } else this.#send(connection, authentication, success);
    };
    const lost = losesSubscriptions(this.#context, connection);
    return isPending(lost) ? lost.then(answered) : answered(lost);
  }

  /** Sends AUTH. [MQTT-4.12.0-5] */
  #send(
    connection: Connection,
    { method }: Authentication,
    step: Exclude<AuthStep, ConnectRefusal>,
  ): void {
    const { reasonCode, data } = step;
    const properties: AuthProperties = {
      authenticationMethod: method.name,
      authenticationData: data,
      ...connection.explanation(step),
    };
    // [MQTT-3.1.2-24]
    const isSent = connection.send({ type: PacketType.auth, reasonCode, properties });
    if (!isSent) this.#refuse(connection, { reasonCode: ReasonCode.packetTooLarge });
  }

  /** Refuses with CONNACK [MQTT-4.12.0-4], or later with DISCONNECT [MQTT-4.12.1-2]. */
  #refuse(connection: Connection, refusal: ConnectRefusal): void {
    this.#context.metrics.authenticationsRefused += 1;
    const { reasonCode } = refusal;
    if (connection.phase === Phase.connecting) {
      const method = `the method ${connection.authentication!.method.name}`;
      if (reasonCode === ReasonCode.serverUnavailable)
        connection.explainEnd('unavailable', `${method} cannot check logins`, {
          logins: ['authenticator-failed'],
        });
      connection.refuseFor(`${method} refused it`, reasonCode, refusal);
    } else if (isReasonCodeOf(PacketType.disconnect, reasonCode)) {
      connection.disconnect(reasonCode, refusal);
    } else if (reasonCode === ReasonCode.serverUnavailable) {
      connection.disconnectForNow(ReasonCode.notAuthorized, refusal);
    } else connection.disconnect(ReasonCode.notAuthorized, refusal);
  }
}

function requestOf(
  { client, phase }: Connection,
  userProperties: AuthRequest['userProperties'] = [],
): AuthRequest {
  return {
    ...copyClient(client),
    isReauthentication: phase === Phase.open,
    userProperties: copyUserProperties(userProperties),
  };
}
