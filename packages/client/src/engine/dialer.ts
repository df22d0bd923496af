/**
 * Brings up one connection after the other: attempts at one URL after another, pauses in between,
 * and the decision when to stop. What a connection carries is no concern of it.
 */
import {
  type ConnectPacket,
  type DisconnectPacket,
  type ServerPacket,
  serverMoved,
  useAnotherServer,
} from '@godwit/protocol/client';
import type { Timer } from '@godwit/runtime';
import { uncaught } from '../call.ts';
import { milliseconds } from '../check.ts';
import { MqttError } from '../errors.ts';
import * as limits from '../limits.ts';
import type { Attempt } from '../options.ts';
import type { ClientStream, Transport } from '../transport.ts';
import { Backoff } from './backoff.ts';
import { Connection, type ConnectionHandlers } from './connection.ts';
import type { ServerSettings } from './server-settings.ts';
import type { Session } from './session.ts';
import { Targets } from './targets.ts';

export interface DialerHandlers {
  /** CONNECT, made anew for each attempt. */
  request(attempt: Attempt): Promise<ConnectPacket>;
  /**
   * The server accepted `session.connection`. `isCertain` is false when it may have
   * accepted before, unheard: the session that it says it has may have begun only then.
   */
  onUp(server: ServerSettings, isCertain: boolean): void;
  onPacket(packet: ServerPacket): void;
  /** A connection, or an attempt at one, failed; another will be made. */
  onDown(error: MqttError): void;
  /** It was the last one; called once. Undefined when the user wished it. */
  onOver(error: MqttError | undefined): void;
}

/** DISCONNECT reasons: malformed, protocol error, not authorized, bad topic, size or payload. */
const messageFaults: readonly unknown[] = [0x81, 0x82, 0x87, 0x90, 0x95, 0x99];

export class Dialer implements ConnectionHandlers {
  state: 'connecting' | 'connected' | 'waiting' | 'closed' = 'connecting';
  readonly #session: Session;
  readonly #transport: Transport;
  readonly #handlers: DialerHandlers;
  readonly #targets: Targets;
  readonly #backoff: Backoff;
  /** Attempts since a connection that stood. */
  #attempts = 0;
  /** Of the attempt under way; aborted when its outcome does not matter any more. */
  #abort: AbortController = new AbortController();
  /** That of the attempt, or the one that stands. */
  #connection: Connection | undefined;
  /** Ends the attempt, or the pause. */
  #timer: Timer | undefined;
  /** When the connection was accepted. */
  #upAt: number | undefined;
  #isEnding = false;
  /** CONNECT packets sent since the server accepted one, but for those refused. */
  #unanswered = 0;

  constructor(
    session: Session,
    urls: readonly URL[],
    transport: Transport,
    handlers: DialerHandlers,
  ) {
    this.#session = session;
    this.#transport = transport;
    this.#handlers = handlers;
    this.#targets = new Targets(urls);
    this.#backoff = new Backoff(session.settings, session.random);
  }

  /** Makes the first attempt, or the next one. */
  dial(): void {
    const { clock, settings } = this.#session;
    const { connectTimeoutMs = limits.connectTimeoutMs } = settings;
    this.state = 'connecting';
    this.#attempts += 1;
    this.#abort = new AbortController();
    this.#upAt = undefined;
    this.#timer = clock.after(connectTimeoutMs, () => {
      this.cut(new MqttError('timeout', connectTimeoutMs));
    });
    void this.#open({ number: this.#attempts, url: this.#targets.current }, this.#abort.signal);
  }

  /** This machine may have been away: a pause is over, and a connection has to prove itself. */
  wake(): void {
    if (this.state === 'waiting') {
      this.#timer?.cancel();
      this.dial();
    } else if (this.state === 'connected') this.#connection?.probe();
  }

  /** Ends all; `packet` is the last word to the server, if there is one. */
  end(packet?: DisconnectPacket): void {
    this.#isEnding = true;
    if (packet && this.state === 'connected') this.#connection?.end(packet);
    else this.cut(undefined);
  }

  /** Ends what is going on, whatever it is. */
  cut(error: MqttError | undefined): void {
    this.#abort.abort();
    if (this.#connection) this.#connection.destroy(error);
    else this.onDown(error);
  }

  async #open(attempt: Attempt, signal: AbortSignal): Promise<void> {
    const session = this.#session;

    const { url } = attempt;
    let stream: ClientStream | undefined;
    try {
      const connect = await this.#handlers.request(attempt);
      const { auth, connectTimeoutMs = limits.connectTimeoutMs } = session.settings;
      const authentication = await auth?.start(session.clock, connectTimeoutMs, connect);
      if (signal.aborted) return;
      stream = await this.#transport(url, { signal });
      // what aborted it has ended it
      if (signal.aborted) throw signal.reason;
      this.#connection = new Connection(session, stream, connect, this, authentication);
      this.#unanswered += 1;
      // A listener may have ended the attempt while CONNECT was sent.
      if (signal.aborted) throw signal.reason;
    } catch (cause) {
      stream?.destroy();
      if (signal.aborted) return;
      const isTold = cause instanceof MqttError;
      this.onDown(isTold ? cause : new MqttError('connect-failed', url.host, { cause }));
    }
  }

  onPacket(packet: ServerPacket): void {
    this.#handlers.onPacket(packet);
  }

  onUp(server: ServerSettings): void {
    const session = this.#session;
    const isCertain = this.#unanswered === 1;
    this.#timer?.cancel();
    this.#upAt = session.clock.monotonicMs();
    this.#unanswered = 0;
    this.state = 'connected';
    session.connection = this.#connection;
    session.server = server;
    this.#handlers.onUp(server, isCertain);
  }

  /** The connection, the attempt or the pause is over. */
  onDown(error: MqttError | undefined): void {
    if (this.state === 'closed') return;
    this.#timer?.cancel();
    this.#connection = undefined;
    this.#session.connection = undefined;
    if (error?.code === 'connect-refused') this.#unanswered -= 1;
    const delayMs = this.#isEnding || !error ? undefined : this.#delayAfter(error);
    if (delayMs === undefined) {
      this.state = 'closed';
      this.#handlers.onOver(error);
      return;
    }
    this.state = delayMs > 0 ? 'waiting' : 'connecting';
    this.#timer = this.#session.clock.after(delayMs, () => this.dial());
    this.#handlers.onDown(error!);
  }

  /** How long to wait after `error`; undefined when it is final. */
  #delayAfter(error: MqttError): number | undefined {
    const { clock, settings } = this.#session;
    const { reconnect, followServerReference = true } = settings;
    const { resetAfterMs = limits.reconnectResetAfterMs } = settings;
    if (reconnect === false) return undefined;
    const attempt = { number: this.#attempts, url: this.#targets.current };
    const { reasonCode, serverReference } = error;
    const hasStood = this.#upAt !== undefined && clock.monotonicMs() - this.#upAt >= resetAfterMs;
    if (hasStood) {
      this.#backoff.reset();
      this.#targets.rest();
      this.#attempts = 0;
    }
    const isMoved = reasonCode === serverMoved;
    const isReferred = serverReference && (isMoved || reasonCode === useAnotherServer);
    if (followServerReference && isReferred && this.#targets.follow(serverReference, isMoved)) {
      return 0;
    }
    const retry = this.#mayRetry(error, attempt);
    if (retry === false) return undefined;
    // where it stood well, it is tried first
    const hasMore = !hasStood && this.#targets.advance();
    if (typeof retry === 'number') return retry;
    if (hasMore) return 0;
    this.#targets.rest();
    return this.#backoff.next();
  }

  /** What the user says, or the table. Where the user's word fails, the failure is uncaught. */
  #mayRetry(error: MqttError, attempt: Attempt): boolean | number {
    const { settings, journal, open } = this.#session;
    // A stored message that the server objects to would end every later process, too. Retrying
    // lets `queue.triesMax` remove it.
    const mayBeStoredMessage =
      !!journal &&
      open.size > 0 &&
      error.code === 'server-disconnected' &&
      messageFaults.includes(error.reasonCode);
    try {
      const answer = settings.retry?.(error, attempt) ?? (error.retryable || mayBeStoredMessage);
      return typeof answer === 'number' ? milliseconds('reconnect.retry', answer, 0) : answer;
    } catch (failure) {
      uncaught(failure);
      return error.retryable;
    }
  }
}
