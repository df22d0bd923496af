/**
 * Publishes records to another MQTT broker. Many brokers refuse a message by closing the
 * connection, so after a lost connection the unacknowledged records are sent one at a time.
 */
import { MqttError, type PublishInit } from '@godwit/client';
import { isValidTopicName, type QoS, ReasonCode } from '@godwit/protocol';
import { connectInTurn } from './connecting.ts';
import { MqttConnection, mqttError } from './mqtt-connection.ts';
import type { FlowContext, FlowRecord, Refusal, RemoteConfig, Target } from './remote.ts';
import { RemoteError } from './remote-error.ts';
import { withTimeout } from './waiting.ts';

/** A record that makes the remote close the connection this often is refused. */
const disconnectsMax = 3;

/** Reason codes of PUBACK and DISCONNECT that blame the message, not the server's state. */
const messageFaults: readonly (number | undefined)[] = [
  ReasonCode.malformedPacket,
  ReasonCode.protocolError,
  ReasonCode.implementationSpecificError,
  ReasonCode.notAuthorized,
  ReasonCode.topicNameInvalid,
  ReasonCode.packetTooLarge,
  ReasonCode.payloadFormatInvalid,
  ReasonCode.retainNotSupported,
];

export class MqttTarget implements Target {
  readonly #remote: RemoteConfig;
  readonly #flow: FlowContext;
  readonly #allowsDollar: boolean;
  readonly #allowsRetain: boolean;
  #connection!: MqttConnection;
  #isWriting = false;
  #isClosed = false;

  static async open(remote: RemoteConfig, place: string, flow: FlowContext): Promise<Target> {
    const target = new MqttTarget(remote, place, flow);
    await target.#connect();
    return target;
  }

  private constructor(remote: RemoteConfig, place: string, flow: FlowContext) {
    this.#remote = remote;
    this.#flow = flow;
    this.#allowsDollar = place.startsWith('$');
    this.#allowsRetain = remote.urls[0].searchParams.get('retain') !== 'false';
  }

  async write(records: readonly FlowRecord[]): Promise<Refusal[]> {
    const refusals: Refusal[] = [];
    this.#isWriting = true;
    try {
      for (const record of await this.#publishAll(records, refusals)) {
        await this.#publishAlone(record, refusals);
      }
      return refusals;
    } finally {
      this.#isWriting = false;
    }
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.#connection.close();
  }

  async #connect(): Promise<void> {
    const connection = await connectInTurn(this.#remote.urls, url =>
      new MqttConnection(this.#remote, url, this.#flow, false).ready(),
    );
    if (this.#isClosed) {
      await connection.close();
      throw new RemoteError('down', 'the connection was closed');
    }
    this.#connection = connection;
    void connection.client.closed.then(error => {
      if (error && !this.#isWriting && !this.#isClosed) this.#flow.onLost?.(mqttError(error));
    });
  }

  async #publishAlone(record: FlowRecord, refusals: Refusal[]): Promise<void> {
    for (let disconnects = 0; disconnects < disconnectsMax; disconnects += 1) {
      if ((await this.#publishAll([record], refusals)).length === 0) return;
    }
    const reason = `the remote closed the connection ${disconnectsMax} times on this message`;
    refusals.push({ record, reason });
  }

  /** If the remote closes the connection, reconnects and returns the unacknowledged records. */
  async #publishAll(records: readonly FlowRecord[], refusals: Refusal[]): Promise<FlowRecord[]> {
    const lost = new Set<FlowRecord>();
    await withTimeout(this.#flow.clock, onProgress =>
      Promise.all(
        records.map(record =>
          this.#publish(record).then(onProgress, (error: Error) => {
            if (isRefusal(error)) refusals.push({ record, reason: error.message });
            else if (mayBeRefusal(error)) lost.add(record);
            else if (!(error instanceof MqttError && error.code === 'expired'))
              throw mqttError(error);
          }),
        ),
      ),
    );
    if (lost.size > 0) await this.#connect();
    return records.filter(record => lost.has(record));
  }

  async #publish({ place, payload, retain, properties }: FlowRecord): Promise<void> {
    if (!isValidTopicName(place)) throw new RangeError('the result of `to` is not a valid topic');
    if (place.startsWith('$') && !this.#allowsDollar) {
      throw new RangeError('a topic may start with "$" only if `to` spells it out');
    }
    const { client, qos } = this.#connection;
    const { maximumQoS, retainAvailable } = client.server!;
    const options: PublishInit = {
      qos: Math.min(qos, maximumQoS) as QoS,
      retain: retain && retainAvailable && this.#allowsRetain,
    };
    if (client.protocolVersion === 5) {
      const { messageExpiryInterval: seconds, ...others } = properties;
      Object.assign(options, others);
      if (seconds !== undefined) options.expiryMs = Math.min(seconds, 0xffff_fffe) * 1000;
    }
    await client.publish(place, payload, options);
  }
}

function isRefusal(error: Error): boolean {
  if (!(error instanceof MqttError)) return error instanceof RangeError;
  if (error.code === 'publish-refused') return messageFaults.includes(error.reasonCode);
  return error.code === 'packet-too-large';
}

function mayBeRefusal(error: Error): boolean {
  if (!(error instanceof MqttError)) return false;
  if (error.code === 'server-disconnected') return messageFaults.includes(error.reasonCode);
  return error.code === 'connection-lost';
}
