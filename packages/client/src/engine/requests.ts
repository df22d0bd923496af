/**
 * SUBSCRIBE and UNSUBSCRIBE packets until they are answered, over as many connections as that
 * takes; some at a time.
 */
import {
  protocolViolation,
  type SubackPacket,
  type SubscribePacket,
  type UnsubackPacket,
  type UnsubscribePacket,
} from '@godwit/protocol/client';
import * as packetType from '@godwit/protocol/packet-types';
import { call } from '../call.ts';
import type { CallOptions } from '../call-options.ts';
import { MqttError } from '../errors.ts';
import { Fifo } from '../fifo.ts';
import * as limits from '../limits.ts';
import { asOffered, requireOffered } from './server-settings.ts';
import type { Exchange, Session } from './session.ts';

/** The server's answer to a request: a reason code for each filter, in order; UNSUBACK of 3.x has none. */
export type Answered = SubackPacket | UnsubackPacket;

export interface Request extends Exchange {
  readonly packet: SubscribePacket | UnsubscribePacket;
  resolve(answered: Answered): void;
  /** It cannot be sent, to this server or at all; or no connection follows. */
  reject(error: unknown): void;
  /** Set when nobody waits any longer. Called in place of the others, if the server may have it. */
  onLate?: () => void;
}

export class Requests {
  readonly #session: Session;
  readonly #waiting: Fifo<Request> = new Fifo();
  readonly #sent: Set<Request> = new Set();

  constructor(session: Session) {
    this.#session = session;
  }

  /** Sends a packet and waits for its answer; one that comes too late is told to `onLate`. */
  ask(packet: Request['packet'], options: CallOptions, onLate = (): void => {}): Promise<Answered> {
    let request: Request | undefined;
    return call<Answered>(
      this.#session,
      options,
      settle => {
        request = { packet, ...settle };
        this.#waiting.push(request);
        this.pump();
      },
      error => {
        if (request) request.onLate = onLate;
        return error;
      },
    );
  }

  /** Sends these before all that wait. */
  askFirst(requests: readonly Request[]): void {
    this.#waiting.unshift(requests);
    this.pump();
  }

  onAnswer(answered: Answered): void {
    const { type, packetId, reasonCodes } = answered;
    const request = this.#session.open.get(packetId) as Request | undefined;
    const packet = request?.packet;
    // the types of answers follow those of the requests
    if (packet?.type !== type - 1) throw protocolViolation('an answer that is not due');
    const filters = packet.type === packetType.subscribe ? packet.subscriptions : packet.filters;
    const isBare = type === packetType.unsuback && reasonCodes.length === 0;
    // [MQTT-3.8.4-6] one for each filter; UNSUBACK of 3.x has none
    if (!isBare && reasonCodes.length !== filters.length) {
      throw protocolViolation('an answer that is not due');
    }
    this.#end(request!);
    if (request!.onLate) request!.onLate();
    else request!.resolve(answered);
    this.pump();
  }

  /** The connection is gone, and with it the answers: the next one is asked again. */
  detach(): void {
    const sent = [...this.#sent];
    for (const request of sent) this.#end(request);
    this.#waiting.unshift(sent.filter(({ onLate }) => !onLate));
    for (const { onLate } of sent) onLate?.();
  }

  /** No connection follows. */
  over(error: MqttError): void {
    for (const request of this.#waiting.all()) if (!request.onLate) request.reject(error);
    this.#waiting.keep(() => false);
  }

  /** Sends what waits, as far as there may be more at a time. */
  pump(): void {
    const { connection, server, hasRoom } = this.#session;
    while (connection && hasRoom && this.#sent.size < limits.requestsMax) {
      const request = this.#waiting.shift();
      if (request === undefined) return;
      // given up before it was sent
      if (request.onLate) continue;
      try {
        requireOffered(server!, request.packet);
        this.#session.begin(request);
        this.#sent.add(request);
        if (!connection.send(asOffered(server!, request.packet)))
          throw new MqttError('packet-too-large');
      } catch (error) {
        this.#end(request);
        request.reject(error);
      }
    }
  }

  #end(request: Request): void {
    this.#session.end(request);
    this.#sent.delete(request);
  }
}
