/** One connection to a remote MQTT broker: its options, its state topic and its errors. */
import { createHash } from 'node:crypto';
import { type Client, MqttError } from '@godwit/client';
import { createClient } from '@godwit/client/node';
import { type QoS, ReasonCode } from '@godwit/protocol';
import type { ByteStream } from '@godwit/transport';
import { connectUrl } from '@godwit/transport/connect';
import { flowId, securedUrl } from '../connecting.ts';
import type { FlowContext, RemoteConfig } from '../remote.ts';
import { RemoteError, toRemoteError } from '../remote-error.ts';

const versions: Readonly<Record<string, 3 | 4 | undefined>> = { '3.1': 3, '3.1.1': 4 };

/** The open connections that share a state topic at a remote. All flows of a broker run in one thread. */
const stateSharers = new Map<string, Set<MqttConnection>>();

export class MqttConnection {
  readonly client: Client;
  /** The QoS of publications and subscriptions. */
  readonly qos: QoS;
  readonly #stateTopic: string | null;
  /** The connection's key in {@link stateSharers}. */
  readonly #stateKey: string;
  #stream: ByteStream | undefined;

  /** Starts to connect. */
  constructor(remote: RemoteConfig, url: URL, flow: FlowContext, keepsSession: boolean) {
    const options = url.searchParams;
    const protocolVersion = versions[options.get('version') ?? ''] ?? 5;
    const topic = options.get('stateTopic');
    const server = new URL(securedUrl(remote, url));
    server.search = '';
    this.qos = Number(options.get('qos') ?? 1) as QoS;
    this.#stateTopic = topic;
    this.#stateKey = JSON.stringify([flow.brokerId, server.host, remote.username, topic]);
    this.client = createClient(server, {
      protocolVersion,
      clientId: clientIdOf(remote, url, flow),
      credentials: { username: remote.username, password: remote.password },
      transport: async (address, { signal }) => {
        this.#stream = await connectUrl(address, { tls: remote.tls, signal });
        return this.#stream;
      },
      // Mosquitto 2.0 exceeds a lower limit when it has a backlog. `setPaused` bounds the memory.
      receiveMaximum: protocolVersion === 5 ? 65_535 : undefined,
      keepAliveMs: Number(options.get('keepAlive') ?? 30) * 1000,
      session: {
        cleanStart: !keepsSession,
        expiryMs: keepsSession && protocolVersion === 5 ? 'never' : undefined,
      },
      will: topic === null ? undefined : { topic, payload: '0', qos: 1, retain: true },
      reconnect: false,
      clock: flow.clock,
    });
  }

  /** Resolves when the remote has accepted the connection. */
  async ready(): Promise<this> {
    await this.client.ready().catch(error => Promise.reject(mqttError(error)));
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

  async close(): Promise<void> {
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
    return new RemoteError('failed', `${error.message}; set it in the URL, as in ?version=3.1.1`);
  }
  const isRefusal = ['connect-refused', 'subscribe-refused', 'not-supported'].includes(error.code);
  return new RemoteError(isRefusal && !error.retryable ? 'failed' : 'down', error.message);
}
