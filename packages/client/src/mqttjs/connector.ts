/**
 * Runs the engine for an `MqttClient`, from the first attempt until the engine closes. It reads the
 * options afresh for each attempt and applies the reconnect rules of MQTT.js.
 */
import { continueAuthentication, useAnotherServer } from '@godwit/protocol/client';
import * as packetType from '@godwit/protocol/packet-types';
import { type EnhancedAuth, enhancedAuth } from '../auth/enhanced-auth.ts';
import type { Client } from '../client.ts';
import type { Dialer } from '../engine/dialer.ts';
import type { Requests } from '../engine/requests.ts';
import type { Adapter, Session } from '../engine/session.ts';
import { MqttError } from '../errors.ts';
import { closeTimeoutMs, timeoutMsMax } from '../limits.ts';
import type { InboundMessage } from '../middleware/middleware.ts';
import type { ClientOptions, Credentials } from '../options.ts';
import { withResolvers } from '../portable.ts';
import type { ClientStream } from '../transport.ts';
import type { GenericCallback } from './callbacks.ts';
import { type ConnectOptions, clientOptions, defaults, givenOptions } from './options.ts';
import type { IAuthPacket } from './packets.ts';
import { platform } from './platform.ts';
import { binaryData } from './properties.ts';
import { reporting } from './reason-error.ts';

/** What a connector needs from its `MqttClient`. */
interface ConnectorHost extends Adapter {
  /** The current options. A program may change or replace them at any time. */
  options(): ConnectOptions;
  /** Starts an attempt; may change the options. @param referral where a server sent the client */
  onAttempt(referral: URL | undefined): void;
  open(signal: AbortSignal): Promise<ClientStream>;
  onMessage(message: InboundMessage): void;
  onAuth(packet: IAuthPacket, done: GenericCallback<IAuthPacket>): void;
}

export class Connector {
  readonly client: Client;
  declare session: Session;
  declare requests: Requests;
  /** Whether the first attempt has begun. */
  isStarted = false;
  /** Set by `end()`: no further attempt is made. */
  isEnding = false;
  readonly #host: ConnectorHost;
  readonly #url: URL;
  /** Resolves on `end(true)`. */
  readonly #forced: PromiseWithResolvers<void> = withResolvers();
  #dialer!: Dialer;
  #retriesAtOnce = false;

  /** @throws TypeError, RangeError for invalid or unsupported options */
  constructor(url: URL, host: ConnectorHost) {
    this.#url = url;
    this.#host = host;
    this.client = platform.createClient([url], {
      ...this.#engineOptions(''),
      use: [{ receive: host.onMessage }],
      transport: (_, { signal }) => host.open(signal),
      attach: (session, dialer, requests) => {
        session.adapter = host;
        this.session = session;
        this.requests = requests;
        this.#dialer = dialer;
      },
    });
  }

  /** Makes an attempt now, unless one is running or the client is connected. */
  connect(): void {
    if (this.client.state === 'waiting') this.#dialer.wake();
    if (this.isStarted || this.client.state === 'closed') return;
    this.isStarted = true;
    this.#dialer.dial();
  }

  /** Replaces the connection or the running attempt by a new attempt. Queued messages stay. */
  restart(): void {
    const { connection } = this.session;
    // With this reason, the loss does not count as a try of the messages in flight.
    const error = new MqttError('connection-lost', undefined, { reasonCode: useAnotherServer });
    this.#retriesAtOnce = true;
    // DISCONNECT keeps the server from publishing the will.
    connection?.send({ type: packetType.disconnect, reasonCode: 0 });
    if (connection) connection.fail(error);
    else this.#dialer.cut(error);
    this.#retriesAtOnce = false;
  }

  /** Closes without DISCONNECT, so that the server publishes the will. */
  destroy(): Promise<void> {
    this.#forced.resolve();
    this.session.connection?.outbox.flush();
    // React Native has no AbortSignal.abort().
    const controller = new AbortController();
    controller.abort();
    return this.client.close({ signal: controller.signal });
  }

  /**
   * Waits for the program's store. After `destroy`, it waits at most `closeTimeoutMs` and then
   * resolves with undefined, so that a store that never calls back cannot block a forced end.
   */
  async unlessForced<T>(stored: Promise<T>): Promise<T | undefined> {
    await Promise.race([stored, this.#forced.promise]);
    const late = withResolvers<undefined>();
    const timer = this.session.clock.after(closeTimeoutMs, () => late.resolve(undefined));
    return Promise.race([stored, late.promise]).finally(() => timer.cancel());
  }

  get #options(): ConnectOptions {
    return this.#host.options();
  }

  #engineOptions(assignedId: string): ClientOptions {
    const options = givenOptions(this.#options);
    return {
      ...clientOptions(options, options.clientId || assignedId),
      auth: this.#auth(),
      reconnect: { retry: error => this.#retryDelay(error) },
      // Async, so that the first attempt fails only after the program has added its listeners.
      credentials: async ({ url }) => reporting(() => this.#onAttempt(url)),
    };
  }

  #onAttempt(url: URL): Credentials {
    const { session } = this;
    this.#host.onAttempt(url.href === this.#url.href ? undefined : url);
    session.configure(this.#engineOptions(session.connect.clientId));
    const { username, password, properties } = givenOptions(this.#options);
    // Some servers refuse a Maximum Packet Size as high as the default.
    if (!properties?.maximumPacketSize) delete session.connect.properties?.maximumPacketSize;
    return { username, password };
  }

  #retryDelay({ code, reasonCode }: MqttError): number | false {
    if (this.isEnding) return false;
    if (this.#retriesAtOnce) return 0;
    const { reconnectPeriod = defaults.reconnectPeriod, reconnectOnConnackError = false } =
      this.#options;
    // Unlike in MQTT.js, two clients with one id do not keep taking the session over (0x8E).
    const mayRetry = code === 'connect-refused' ? reconnectOnConnackError : reasonCode !== 0x8e;
    return mayRetry && reconnectPeriod > 0 ? Math.min(reconnectPeriod, timeoutMsMax) : false;
  }

  #auth(): EnhancedAuth | undefined {
    const { authenticationMethod, authenticationData } = this.#options.properties ?? {};
    if (!authenticationMethod || this.#options.protocolVersion !== 5) return undefined;
    const answer = (data: Uint8Array | undefined): Promise<Uint8Array | undefined> =>
      new Promise<Uint8Array | undefined>((resolve, reject) => {
        const properties = {
          authenticationMethod,
          authenticationData: data && platform.payload(data),
        };
        this.#host.onAuth(
          { cmd: 'auth', reasonCode: continueAuthentication, properties },
          (error, packet) =>
            error ? reject(error) : resolve(packet?.properties?.authenticationData),
        );
      }).then(binaryData);
    return enhancedAuth({
      method: authenticationMethod,
      begin: () => ({ first: () => binaryData(authenticationData), answer, finish() {} }),
    });
  }
}
