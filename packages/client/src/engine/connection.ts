/**
 * The life of one stream: CONNECT and its answer, packets in and out, keep alive, the end. Knows
 * nothing of messages and subscriptions; what outlives the stream is the session's.
 */
import {
  type ClientPacket,
  type ConnackPacket,
  type ConnectPacket,
  type DisconnectPacket,
  encodeClientPacket,
  implementationSpecificError,
  ProtocolError,
  protocolViolation,
  type ServerPacket,
} from '@godwit/protocol/client';
import * as packetType from '@godwit/protocol/packet-types';
import type { Timer } from '@godwit/runtime';
import type { Authentication } from '../auth/authentication.ts';
import type { Settle } from '../call.ts';
import { type ErrorCode, MqttError } from '../errors.ts';
import * as limits from '../limits.ts';
import type { ClientStream } from '../transport.ts';
import { Arrivals } from './arrivals.ts';
import { KeepAlive } from './keep-alive.ts';
import { Outbox } from './outbox.ts';
import { type ServerSettings, serverSettings } from './server-settings.ts';
import type { Session } from './session.ts';

export interface ConnectionHandlers {
  /** The server accepted. */
  onUp(server: ServerSettings): void;
  /** Any packet but those of the connection itself. May throw ProtocolError. */
  onPacket(packet: ServerPacket): void;
  /** It is over, once; undefined when the user wished it. */
  onDown(error: MqttError | undefined): void;
}

/** 'verifying': the server has accepted us, and we have yet to accept it. */
type Phase = 'connecting' | 'verifying' | 'open' | 'ending' | 'down';

const versionHint = 'if the server speaks only MQTT 3.1.1, set protocolVersion: 4';
/** A payload of at least this size goes to the transport without being copied. */
const uncopiedBytesMin = 16_384;

export class Connection {
  /** Whether reading is paused for a slow consumer. */
  isPaused = false;
  readonly #session: Session;
  readonly #stream: ClientStream;
  readonly #connect: ConnectPacket;
  readonly #handlers: ConnectionHandlers;
  readonly #authentication: Authentication | undefined;
  readonly #arrivals: Arrivals;
  readonly #outbox: Outbox;
  readonly #keepAlive: KeepAlive;
  #phase: Phase = 'connecting';
  /** The rest of what came with CONNACK waits until those who waited for it have run. */
  #isHeld = false;
  #serverPacketSize: number | undefined;
  #endTimer: Timer | undefined;

  /**
   * Takes over a stream that is not open yet, and sends CONNECT.
   * @param authentication whose beginning is in `connect`, where it has one
   * @throws RangeError when that cannot be encoded
   */
  constructor(
    session: Session,
    stream: ClientStream,
    connect: ConnectPacket,
    handlers: ConnectionHandlers,
    authentication?: Authentication,
  ) {
    this.#session = session;
    this.#stream = stream;
    this.#connect = connect;
    this.#handlers = handlers;
    this.#authentication = authentication;
    const { maximumPacketSize = limits.maximumPacketSize } = session.settings;
    this.#arrivals = new Arrivals(
      maximumPacketSize,
      session.version,
      session.version < 5 || !!session.adapter,
    );
    this.#outbox = new Outbox(session, stream);
    this.#keepAlive = new KeepAlive(session.clock, this, this.#outbox);
    // before the stream is open: it may throw
    this.send(connect);
    stream.open({
      onData: chunk => this.#onData(chunk),
      onEnd: () => this.#onEnd(),
      onDrain: () => {},
      onClose: cause => this.#onClose(cause),
    });
    authentication?.open(this);
  }

  /**
   * Sends a packet with what else is sent in this tick; `onTaken` is called once, when the
   * transport has it or never will.
   * @returns false when it is larger than the server accepts, and was not sent
   * @throws RangeError when it cannot be encoded
   */
  send(packet: ClientPacket, onTaken?: (taken: boolean) => void): boolean {
    if (!this.#isOver()) return this.#append(packet, onTaken);
    onTaken?.(false);
    return true;
  }

  /**
   * Has the client prove again who it is; `waiter` hears how that ended. Should it fail, so does
   * the connection.
   * @throws TypeError where CONNECT had no authentication method [MQTT-4.12.0-7]
   */
  reauthenticate(waiter: Settle<void>): void {
    if (!this.#authentication) throw new TypeError('no option auth was given');
    this.#authentication.again(waiter);
  }

  /**
   * Pauses reading while a consumer is full, and resumes it otherwise. Reading never pauses while an
   * acknowledgement is outstanding, because the consumer may be waiting for it.
   */
  throttle(): void {
    const { backlogs, open } = this.#session;
    const shouldPause = backlogs.size > 0 && open.size === 0 && this.#phase === 'open';
    if (shouldPause === this.isPaused || !this.#stream.pause) return;
    this.isPaused = shouldPause;
    if (shouldPause) this.#stream.pause();
    else this.#stream.resume?.();
  }

  /** Hands buffered packets to the transport now instead of at the end of the tick. */
  flush(): void {
    this.#outbox.flush();
  }

  /** Asks for a sign of life. */
  probe(): void {
    this.#keepAlive.probe();
  }

  /** Says DISCONNECT behind all that was sent, and closes. */
  end(packet: DisconnectPacket): void {
    this.#phase = 'ending';
    this.#finish(packet);
  }

  /** Closes now, and does not wait for the stream to be closed; what was not taken over is lost. */
  destroy(error: MqttError | undefined): void {
    this.#down(error);
    this.#outbox.close();
    this.#stream.destroy();
  }

  /** Ends the connection because of `error`; the server is told what it does not know. */
  fail(error: unknown): void {
    if (this.#isOver()) return;
    const failure = asMqttError(error);
    const { code, reasonCode = 0x80 } = failure;
    this.#down(failure);
    // [MQTT-4.12.1-2]
    const isNews = /^(protocol|internal|auth)/.test(code) && this.#session.version === 5;
    this.#finish(isNews ? { type: packetType.disconnect, reasonCode } : undefined);
    this.#outbox.close();
  }

  #isOver(): boolean {
    return this.#phase === 'ending' || this.#phase === 'down';
  }

  #append(packet: ClientPacket, onTaken?: (taken: boolean) => void): boolean {
    const { version, adapter } = this.#session;
    const isLarge = packet.type === packetType.publish && packet.payload.length >= uncopiedBytesMin;
    // [MQTT-3.2.2-15]
    const bytes = encodeClientPacket(packet, version, this.#serverPacketSize, isLarge);
    if (bytes === null) return false;
    this.#outbox.append(bytes, onTaken, isLarge ? packet.payload : undefined);
    adapter?.onSend(packet);
    return true;
  }

  /** Nothing is sent after DISCONNECT [MQTT-3.14.4-1], and the stream gets its time to end. */
  #finish(disconnect: DisconnectPacket | undefined): void {
    this.#keepAlive.stop();
    this.throttle();
    if (disconnect) this.#append(disconnect);
    const { clock } = this.#session;
    this.#endTimer = clock.after(limits.closeTimeoutMs, () => this.destroy(undefined));
    this.#outbox.end();
  }

  #down(error: MqttError | undefined): void {
    if (this.#phase === 'down') return;
    this.#phase = 'down';
    this.#keepAlive.stop();
    this.#authentication?.down(error ?? new MqttError('closed'));
    this.#handlers.onDown(error);
  }

  #onEnd(): void {
    this.#release();
    // Some 3.1.1 servers answer a 5.0 CONNECT by closing the connection.
    const isUnanswered = this.#phase === 'connecting' && this.#session.version === 5;
    this.fail(new MqttError('connection-lost', isUnanswered ? versionHint : undefined));
  }

  #onClose(cause: Error | null): void {
    this.#release();
    this.#endTimer?.cancel();
    const isOurs = this.#phase === 'ending';
    this.#down(isOurs ? undefined : new MqttError('connection-lost', undefined, { cause }));
    this.#outbox.close();
  }

  #onData(chunk: Uint8Array): void {
    if (this.#isOver()) return;
    this.#keepAlive.received();
    this.#arrivals.push(chunk);
    this.#read();
    // the chunk's memory is used again after this call
    this.#arrivals.keep();
  }

  /** The one place where what the server sent may go wrong: it costs the connection, no more. */
  #read(): void {
    try {
      while (!this.#isHeld && (this.#phase === 'open' || this.#phase === 'connecting')) {
        const packet = this.#arrivals.next();
        if (packet === undefined) return;
        this.#session.adapter?.onReceive(packet);
        // A listener may have closed the connection.
        if (!this.#isOver()) this.#onPacket(packet);
      }
    } catch (error) {
      this.fail(error);
    }
  }

  #onPacket(packet: ServerPacket): void {
    const { type } = packet;
    const isOpen = this.#phase === 'open';
    if (type === packetType.auth && this.#authentication) {
      this.#authentication.onAuth(packet, isOpen);
    } else if (!isOpen) {
      if (type !== packetType.connack) throw protocolViolation('a packet that is not due');
      this.#onConnack(packet);
    } else if (type === packetType.disconnect && this.#session.version === 5) {
      throw disconnected(packet);
    } else if (type !== packetType.pingresp) this.#handlers.onPacket(packet);
  }

  #onConnack(packet: ConnackPacket): void {
    const { reasonCode, properties, sessionPresent } = packet;
    if (reasonCode > 0) throw refusal('connect-refused', packet);
    // [MQTT-3.2.2-4]
    if (sessionPresent && this.#connect.cleanStart && !this.#session.adapter) {
      throw protocolViolation('a session that is not due');
    }
    if (this.#authentication) {
      this.#phase = 'verifying';
      this.#authentication.onConnack(properties, this.#stream, () => this.#accept(packet));
    } else {
      // [MQTT-4.12.0-6]
      if (properties?.authenticationMethod !== undefined) {
        throw protocolViolation('authentication that is not due');
      }
      this.#accept(packet);
    }
  }

  #accept(packet: ConnackPacket): void {
    const server = serverSettings(this.#connect, packet);
    this.#phase = 'open';
    this.#serverPacketSize = server.maximumPacketSize;
    this.#keepAlive.start(server.keepAliveMs);
    this.#isHeld = true;
    this.#handlers.onUp(server);
    this.#session.clock.defer(() => this.#release());
  }

  #release(): void {
    if (!this.#isHeld) return;
    this.#isHeld = false;
    this.#read();
  }
}

function asMqttError(cause: unknown): MqttError {
  if (cause instanceof MqttError) return cause;
  if (cause instanceof ProtocolError) {
    const { reasonCode, message } = cause;
    return new MqttError('protocol-error', message, { reasonCode, cause });
  }
  const reasonCode = implementationSpecificError;
  return new MqttError('internal-error', undefined, { reasonCode, cause });
}

function disconnected(packet: DisconnectPacket): Error {
  // [MQTT-3.14.2-2] 0x04 is for clients to say
  if (packet.properties?.sessionExpiryInterval !== undefined || packet.reasonCode === 0x04) {
    return protocolViolation('a DISCONNECT that is not due');
  }
  return refusal('server-disconnected', packet);
}

function refusal(
  code: ErrorCode,
  { reasonCode, properties }: ConnackPacket | DisconnectPacket,
): MqttError {
  return new MqttError(code, reasonCode === 0x84 ? versionHint : undefined, {
    ...properties,
    reasonCode,
  });
}
