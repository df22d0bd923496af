/** One connection to a remote MQTT broker: its options, its state topic and its errors. */
import { createHash } from 'node:crypto';
import { type Client, MqttError } from '@godwit/client';
import { createClient } from '@godwit/client/node';
import { type QoS, ReasonCode } from '@godwit/protocol';
import type { Clock } from '@godwit/runtime';
import type { ByteStream } from '@godwit/transport';
import { connectUrl, type TlsClientOptions } from '@godwit/transport/internal/connect';
import { flowId, securedUrl } from '../connecting.ts';
import type { FlowContext, RemoteConfig } from '../remote.ts';
import { RemoteError, toRemoteError } from '../remote-error.ts';
import { connectAndWatch, portProbe } from '../several-servers.ts';
import { announceBridge, isBridge, skipUnread, triesPrivate } from './bridge-mode.ts';
import type { ClientEngine } from './client-engine.ts';
import { SendingPace } from './pace.ts';
import type { Qos2Arrivals } from './qos2-arrivals.ts';
import { type Qos2Sends, qos2InflightMax } from './qos2-sends.ts';
import { Qos2Session } from './qos2-session.ts';
import { readInTurns } from './read-in-turns.ts';
import { isExactlyOnce, siteProperty, stateProperty } from './site-marks.ts';

const defaultPorts: Readonly<Record<string, number>> = {
  'mqtt:': 1883,
  'mqtts:': 8883,
  'ws:': 80,
  'wss:': 443,
};
const versions: Readonly<Record<string, 3 | 4 | undefined>> = { '3.1': 3, '3.1.1': 4 };

/** The open connections that share a state topic at a remote. All flows of a broker run in one thread. */
const stateSharers = new Map<string, Set<MqttConnection>>();

/** The connections with `exactId`, each of which serves all flows of its remote. */
const shared = new Map<string, MqttConnection>();
/** A flow's pace outlives its connections, as its line does. */
const paces = new WeakMap<object, SendingPace>();

/** The server and client identifier of each bridge whose extension was refused. It does not ask again. */
const plainServers = new Set<string>();

/** `site` is a target with `exactlyOnce`. */
type Purpose = 'source' | 'target' | 'site';

/** Whether all flows of the remote share one connection. */
export function isShared({ clientId, urls }: RemoteConfig): boolean {
  return clientId !== undefined && urls[0].searchParams.get('exactId') === 'true';
}

/** Joins a connection to one of the remote's servers, and returns the result of `prepare` for it. */
export function connectMqtt<T>(
  remote: RemoteConfig,
  flow: FlowContext,
  purpose: Purpose,
  prepare: (connection: MqttConnection) => Promise<T>,
): Promise<T> {
  const probe = portProbe(defaultPorts[securedUrl(remote, remote.urls[0]).protocol], remote.proxy);
  return connectAndWatch(remote, flow, probe, (url, abandoned) => {
    const connection = MqttConnection.join(remote, url, flow, purpose);
    abandoned.addEventListener('abort', () => void connection.leave(flow));
    return prepare(connection);
  });
}

const unansweredText =
  'the remote closed the connection without an answer; if it has only MQTT 3.1.1, add ?version=3.1.1 to the URL';
const unansweredBridgeText =
  'the remote closed the connection without an answer; if it has no extension for bridges, add "try_private false" to mosquitto.conf, or tryPrivate=false to the URL';

export class MqttConnection {
  readonly pace: SendingPace;
  /** The size of the largest message of each flow that is sending. */
  readonly uploads: Map<FlowContext, number> = new Map();
  readonly client: Client;
  /** The QoS of publications and subscriptions. */
  readonly qos: QoS;
  /** The remote has the option `bridge`. */
  readonly isBridge: boolean;
  /** All flows of the remote use this connection. */
  readonly isShared: boolean;
  /** The monotonic time at which the remote accepted the connection. */
  readyAtMs: number = Infinity;
  /** Set once the remote has accepted a connection that keeps its session. */
  arrivals: Qos2Arrivals | undefined;
  /** Set once the remote has accepted a connection that keeps its session and sends with QoS 2. */
  sends: Qos2Sends | undefined;
  readonly #clock: Clock;
  /** The server's key in {@link plainServers}; null unless this connection asks for the extension. */
  readonly #askedServer: string | null;
  readonly #stateTopic: string | null;
  /** The connection's key in {@link stateSharers}. */
  readonly #stateKey: string;
  #stream: ByteStream | undefined;
  readonly #inflightMax: number;
  readonly #users = new Set<FlowContext>();
  /** Resolves when the QoS 2 exchanges of earlier connections are finished. */
  #resumed: Promise<void> | undefined;
  #ready: Promise<this> | undefined;
  #closed: Promise<void> | undefined;

  /** Returns the remote's shared connection if it has one, and otherwise starts to connect. */
  static join(remote: RemoteConfig, url: URL, flow: FlowContext, purpose: Purpose): MqttConnection {
    const isReading = purpose === 'source' || (isShared(remote) && flow.hasSource === true);
    const isClean = flow.skipsMissed || url.searchParams.get('cleanSession') === 'true';
    const keepsSession = purpose === 'site' || ((isReading || flow.sendsQos2 === true) && !isClean);
    const key = JSON.stringify([flow.brokerId, url, remote, keepsSession, flow.sendsQos2]);
    const open = shared.get(key);
    const isUsable = open !== undefined && open.#closed === undefined;
    const connection = isUsable
      ? open
      : new MqttConnection(remote, url, flow, keepsSession, purpose === 'site');
    if (!isUsable && isShared(remote)) {
      shared.set(key, connection);
      void connection.client.closed.then(
        () => shared.get(key) === connection && shared.delete(key),
      );
    }
    connection.#users.add(flow);
    return connection;
  }

  /** Starts to connect. */
  constructor(
    remote: RemoteConfig,
    url: URL,
    flow: FlowContext,
    keepsSession: boolean,
    isSite: boolean = false,
  ) {
    const options = url.searchParams;
    const expiryMs = options.has('sessionExpiry')
      ? 1000 * Number(options.get('sessionExpiry'))
      : 'never';
    const protocolVersion = versions[options.get('version') ?? ''] ?? 5;
    const topic = options.get('stateTopic');
    const server = new URL(securedUrl(remote, url));
    server.search = '';
    this.isBridge = isBridge(url);
    this.isShared = isShared(remote);
    this.#clock = flow.clock;
    const asked = `${url.host} ${remote.clientId}`;
    this.#askedServer = triesPrivate(url) && !plainServers.has(asked) ? asked : null;
    this.qos = Number(options.get('qos') ?? 1) as QoS;
    this.#inflightMax = inflightMaxOf(options, protocolVersion, flow);
    this.pace =
      paces.get(flow.line ?? flow) ??
      new SendingPace(flow.clock, Number(options.get('rate') ?? Infinity));
    paces.set(flow.line ?? flow, this.pace);
    this.#stateTopic = topic;
    this.#stateKey = JSON.stringify([flow.brokerId, server.host, remote.username, topic]);
    const { promise: attached, resolve: attach } = Promise.withResolvers<ClientEngine>();
    const offers = isSite ? [siteProperty, stateProperty] : [stateProperty];
    this.client = createClient(server, {
      protocolVersion,
      clientId: clientIdOf(remote, url, flow),
      credentials: { username: remote.username, password: remote.password },
      transport: (address, { signal }) => this.#dial(address, remote, options, flow, signal),
      // Mosquitto 2.0 exceeds a lower limit when it has a backlog. `setPaused` bounds the memory.
      receiveMaximum: protocolVersion === 5 ? 65_535 : undefined,
      keepAliveMs: Number(options.get('keepAlive') ?? 30) * 1000,
      pingWaitMs: () =>
        Math.max(
          0,
          ...Array.from(this.uploads, ([{ line }, bytes]) => line?.transferMs(bytes) ?? 0),
        ),
      inflightMax: this.#inflightMax,
      userProperties: isExactlyOnce(url) ? offers.map(name => [name, '1'] as const) : undefined,
      session: {
        cleanStart: !keepsSession,
        expiryMs: keepsSession && protocolVersion === 5 ? expiryMs : undefined,
      },
      will: topic === null ? undefined : { topic, payload: '0', qos: 1, retain: true },
      use: this.isBridge ? [skipUnread(this.#users)] : undefined,
      reconnect: false,
      clock: flow.clock,
      ...{ attach },
    });
    void attached.then(engine => {
      if (keepsSession) this.#resumeWhenUp(engine, remote, url, flow);
      if (this.client.state !== 'closed') engine.dialer.dial();
    });
    // A flow reports its own failures, stalls and drops.
    this.client.on('warning', () => {});
  }

  async #dial(
    address: URL,
    remote: RemoteConfig,
    options: URLSearchParams,
    flow: FlowContext,
    signal: AbortSignal,
  ): Promise<ByteStream> {
    const [tls, localAddress] = [tlsOf(remote, options), options.get('localAddress') ?? undefined];
    this.#stream =
      flow.dial?.() ??
      (await connectUrl(address, { tls, proxy: remote.proxy, localAddress, signal }));
    if (this.#askedServer !== null) announceBridge(this.#stream);
    if (this.isBridge) readInTurns(this.#stream, flow.clock);
    return this.#stream;
  }

  #resumeWhenUp(engine: ClientEngine, remote: RemoteConfig, url: URL, flow: FlowContext): void {
    const hosts = remote.urls.map(({ host }) => host);
    const key = JSON.stringify([hosts, remote.username, clientIdOf(remote, url, flow)]);
    this.client.on('up', server => {
      const session = Qos2Session.of(flow, key);
      // MQTT 3.1 has no Session Present flag.
      const isPresent = server.sessionPresent || this.client.protocolVersion === 3;
      const inflightMax = flow.sendsQos2 ? this.#inflightMax : 0;
      this.arrivals = session.arrivals;
      this.sends = flow.sendsQos2 ? session.sends : undefined;
      this.#resumed = session.resume({ engine, host: url.host, server, isPresent, inflightMax });
    });
  }

  /** Upper bound on the unacknowledged messages, once the connection is ready. */
  get inflightMax(): number {
    return this.qos === 0
      ? Infinity
      : Math.min(this.#inflightMax, this.client.server!.receiveMaximum);
  }

  /** The bytes that may have to pass the line before the next acknowledgement. */
  get uploadBytes(): number {
    return this.uploads.values().reduce((sum, bytes) => sum + bytes, 0);
  }

  /** Resolves when the remote has accepted the connection, and messages may be published. */
  ready(): Promise<this> {
    this.#ready ??= this.#announce();
    return this.#ready;
  }

  async #announce(): Promise<this> {
    await this.client.ready().catch(error => {
      if (
        this.#askedServer !== null &&
        error.reasonCode === ReasonCode.unsupportedProtocolVersion
      ) {
        plainServers.add(this.#askedServer);
        throw new RemoteError(
          'down',
          'the remote has no extension for bridges; connecting as a plain client',
        );
      }
      const isUnanswered = error.code === 'connection-lost' && error.cause === undefined;
      // The client's own text would advise an option that a flow does not have.
      if (!isUnanswered) throw mqttError(error);
      throw new RemoteError('down', this.#askedServer ? unansweredBridgeText : unansweredText);
    });
    this.readyAtMs = this.#clock.monotonicMs();
    const lost = this.client.closed.then(error => mqttError(error ?? 'the connection was closed'));
    const error = await Promise.race([this.#resumed, lost]);
    if (error !== undefined) throw error;
    if (this.#stateTopic === null) return this;
    stateSharers.set(this.#stateKey, (stateSharers.get(this.#stateKey) ?? new Set()).add(this));
    void this.#publishState('1');
    void this.client.closed.then(error => {
      const other = this.#leaveSharers();
      // The remote has published this connection's will, although the site is still connected.
      if (error && other) void other.#publishState('1');
    });
    return this;
  }

  /** Stops or resumes reading from the network, which makes the remote wait. */
  setPaused(isPaused: boolean): void {
    if (isPaused) this.#stream?.pause();
    else this.#stream?.resume();
  }

  /** Closes the connection unless another flow uses it. */
  async leave(flow: FlowContext): Promise<void> {
    this.#users.delete(flow);
    if (this.#users.size === 0) await this.close();
  }

  /** Closes the connection for all its flows. */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    if (this.#leaveSharers() === undefined) await this.#publishState('0');
    await this.client.close({ timeoutMs: 1000 });
  }

  /** Returns another open connection with the same state topic, if there is one. */
  #leaveSharers(): MqttConnection | undefined {
    const sharers = stateSharers.get(this.#stateKey);
    sharers?.delete(this);
    if (sharers?.size === 0) stateSharers.delete(this.#stateKey);
    return sharers?.values().find(({ client }) => client.state === 'connected');
  }

  async #publishState(state: '0' | '1'): Promise<void> {
    if (this.#stateTopic === null || this.client.state !== 'connected') return;
    // A remote that forbids the state topic must not stop the flow.
    await this.client
      .publish(this.#stateTopic, state, { qos: 1, retain: true, timeoutMs: 1000 })
      .catch(() => {});
  }
}

function inflightMaxOf(options: URLSearchParams, version: number, flow: FlowContext): number {
  // Mosquitto loses messages of MQTT 3 beyond 20 in flight.
  const wanted = Number(options.get('inflight') ?? (version === 5 ? 65_535 : 20));
  return flow.sendsQos2 ? Math.min(wanted, qos2InflightMax) : wanted;
}

function tlsOf({ tls }: RemoteConfig, options: URLSearchParams): TlsClientOptions {
  const [alpn, ciphers] = [options.get('alpn'), options.get('ciphers')];
  return {
    ...tls,
    ...(alpn && { alpnProtocols: [alpn] }),
    ...(ciphers && { ciphers }),
    ...(options.get('tlsVersion') === '1.3' && { minVersion: 'TLSv1.3' }),
    checkName: options.get('checkName') !== 'false',
  };
}

function clientIdOf({ clientId }: RemoteConfig, url: URL, flow: FlowContext): string {
  if (clientId !== undefined) {
    return url.searchParams.get('exactId') === 'true' ? clientId : `${clientId}-${flow.name}`;
  }
  if (url.searchParams.get('version') !== '3.1') return flowId(flow);
  // MQTT 3.1 allows 23 characters.
  return `godwit${createHash('sha256').update(flowId(flow)).digest('hex')}`.slice(0, 23);
}

export function mqttError(error: unknown): RemoteError {
  if (!(error instanceof MqttError) || error.code === 'connect-failed') return toRemoteError(error);
  if (error.reasonCode === ReasonCode.sessionTakenOver) {
    return new RemoteError(
      'down',
      'session taken over (0x8E): another client uses this client identifier',
    );
  }
  if (error.reasonCode === ReasonCode.unsupportedProtocolVersion) {
    return new RemoteError(
      'failed',
      `unsupported protocol version (0x84); set it in the URL, as in ?version=3.1.1`,
    );
  }
  const isRefusal = ['connect-refused', 'subscribe-refused', 'not-supported'].includes(error.code);
  return new RemoteError(isRefusal && !error.retryable ? 'failed' : 'down', error.message);
}
