/**
 * Connects, ends and reconnects an `MqttClient`. An engine serves until `end()`; a later `connect`
 * or `reconnect` gets a new one, with new outgoing messages.
 */
import type { CloseOptions, PublishResult } from '../call-options.ts';
import { AwaitedCalls } from './awaited-calls.ts';
import { closeOptions, type IDisconnectOptions } from './call-arguments.ts';
import type { GenericCallback } from './callbacks.ts';
import { ConnectionEvents, type EventHost } from './connection/connection-events.ts';
import { Connector } from './connection/connector.ts';
import type { Endpoint } from './connection/endpoint.ts';
import type { IncomingMessages } from './incoming-messages.ts';
import type { IClientReconnectOptions } from './options/options.ts';
import type { PassedOptions } from './options/passed-options.ts';
import { type OutgoingMessage, OutgoingMessages } from './outgoing-messages.ts';
import type { IAuthPacket } from './packets/packets.ts';
import { publishInit } from './packets/properties.ts';
import { called } from './store.ts';
import type { SubscribedFilters } from './subscribed-filters.ts';

/** The part of an `MqttClient` that shows its state. A program may override the methods. */
interface LifecycleHost extends EventHost {
  disconnecting: boolean;
  disconnected: boolean;
  connect(): unknown;
  reconnect(stores?: IClientReconnectOptions): unknown;
  handleAuth(packet: IAuthPacket, done: GenericCallback<IAuthPacket>): void;
}

/** The parts of a client that outlive its engines. */
interface Parts {
  readonly endpoint: Pick<Endpoint<never>, 'url' | 'advance' | 'transport'>;
  readonly passed: PassedOptions;
  readonly filters: SubscribedFilters;
  readonly incoming: IncomingMessages;
}

export class Lifecycle {
  connector: Connector;
  outgoing: OutgoingMessages;
  readonly awaited: AwaitedCalls = new AwaitedCalls();
  readonly #host: LifecycleHost;
  readonly #parts: Parts;
  readonly #events: ConnectionEvents;
  /** Set by `end()`; settles after the 'end' event. */
  #ended: Promise<void> | undefined;
  /** Counts calls of `end()`. Each cancels a `reconnect()` that has been postponed. */
  #endCalls = 0;

  /** @throws TypeError, RangeError for invalid or unsupported options */
  constructor(host: LifecycleHost, parts: Parts) {
    this.#host = host;
    this.#parts = parts;
    this.#events = new ConnectionEvents(host);
    this.connector = this.#newConnector();
    this.outgoing = this.#openOutgoing();
  }

  /** @throws Error after `end` */
  requireOpen(): void {
    if (this.#host.disconnecting || this.#ended) throw new Error('client disconnecting');
  }

  /** Ends the client. @throws an error in `options`, once the client has ended without them */
  async end(force: boolean, options: IDisconnectOptions): Promise<void> {
    const { closing, fault } = closeOptions(options, this.connector.session.connect);
    this.#host.disconnecting = true;
    this.connector.isEnding = true;
    this.#endCalls += 1;
    const isFirst = !this.#ended;
    this.#ended ??= this.#closeStores();
    const ended = this.#ended;
    if (force) void this.connector.destroy();
    else if (isFirst) void this.#drain(closing);
    try {
      await ended;
    } finally {
      // As in MQTT.js, the flag is cleared only for a program that reconnects by itself.
      const { reconnectPeriod, manualConnect } = this.#host.options;
      if (this.#ended === ended && (reconnectPeriod === 0 || manualConnect)) {
        this.#host.disconnecting = false;
      }
    }
    if (fault) throw fault;
  }

  /** Closes once the current connection or attempt has delivered everything, or is lost. */
  async #drain(options: CloseOptions): Promise<void> {
    const client = this.connector.client;
    const { handedOver } = this.outgoing;
    // While reading is paused, keep alive cannot notice that the server is gone.
    this.connector.session.setBacklog(this.#host, false);
    if (this.#events.isOpen && handedOver) await handedOver;
    const { pending } = this.#parts.filters;
    if (this.#host.connected && pending.size > 0) await Promise.allSettled(pending);
    const { queued, inFlight } = client.stats;
    await client.close({
      ...options,
      drain: this.#host.connected || (this.#events.isOpen && queued + inFlight > 0),
    });
  }

  async #closeStores(): Promise<void> {
    const connector = this.connector;
    await connector.client.closed;
    await connector.unlessForced(this.outgoing.settled());
    const stores = [this.#host.options.incomingStore, this.#host.options.outgoingStore];
    const closed = stores.map(async store => store && called(done => store.close(done)));
    const results = (await connector.unlessForced(Promise.allSettled(closed))) ?? [];
    this.#host.disconnected = true;
    this.#host.emit('end');
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  /** Makes an attempt now, with a new engine if the client has ended. */
  connect(): void {
    this.awaited.resume();
    if (this.#postpone(() => this.#host.connect())) return;
    if (this.connector.client.state === 'closed') {
      const ended = this.connector;
      this.connector = this.#newConnector();
      this.connector.inherit(ended);
      this.outgoing = this.#openOutgoing();
      this.#host.disconnecting = false;
      this.#host.disconnected = false;
      this.#ended = undefined;
    }
    this.connector.connect();
  }

  /** Replaces the connection. @param stores replace the stores that `end` has closed */
  reconnect(stores?: IClientReconnectOptions): void {
    this.awaited.resume();
    // An attempt that starts in the meantime is the new connection that this call asks for.
    if (this.#postpone(() => this.#events.isOpen || this.#host.reconnect(stores))) return;
    if (this.#ended) {
      this.#host.options.incomingStore = stores?.incomingStore;
      this.#host.options.outgoingStore = stores?.outgoingStore;
    }
    this.#host.reconnecting = true;
    if (this.#events.isOpen) this.connector.restart();
    else this.#host.connect();
  }

  /**
   * Schedules `retry` and returns true if a connection or the client is in the middle of ending.
   */
  #postpone(retry: () => void): boolean {
    if (!this.#events.isGoingDown && (!this.#ended || this.#host.disconnected)) return false;
    const endCalls = this.#endCalls;
    void Promise.allSettled([this.#ended]).then(() => endCalls === this.#endCalls && retry());
    return true;
  }

  #newConnector(): Connector {
    const connector = new Connector(this.#parts.endpoint.url, {
      options: () => this.#host.options,
      onAttempt: referral => {
        // A 'reconnect' listener and `transformWsUrl` may both write to the passed options.
        this.#events.onAttempt();
        Object.assign(this.#host.options, this.#parts.passed.takeChanges());
        this.#parts.endpoint.advance(referral);
        Object.assign(this.#host.options, this.#parts.passed.takeChanges());
      },
      open: signal =>
        this.#host.stream.open(this.#parts.endpoint.transport(), this.#parts.endpoint.url, signal),
      onMessage: message => this.#parts.incoming.push(message),
      onGiveUp: error => this.awaited.stop(error),
      onAuth: (packet, done) => this.#host.handleAuth(packet, done),
      onSend: packet => this.#events.onSend(packet),
      onReceive: packet => this.#events.onReceive(packet),
      renew: () => this.#parts.filters.renew(),
    });
    this.#events.watch(connector);
    return connector;
  }

  #openOutgoing(): OutgoingMessages {
    const { outgoingStore } = this.#host.options;
    return new OutgoingMessages((message, signal) => this.#send(message, signal), outgoingStore);
  }

  #send(message: OutgoingMessage, signal?: AbortSignal): Promise<PublishResult> {
    const { topic, payload, qos, retain, properties } = message;
    const init = { qos, retain, signal };
    if (properties && this.#host.options.protocolVersion === 5)
      Object.assign(init, publishInit(properties));
    return this.connector.client.publish(topic, payload, init);
  }
}
