/**
 * Publishes records to another MQTT broker. Many brokers refuse a message by closing the
 * connection, so after a lost connection the unacknowledged records are sent one at a time,
 * until it is known which one the broker closes it on.
 */
import { MqttError, type PublishInit } from '@godwit/client';
import { isValidTopicName, type QoS, ReasonCode } from '@godwit/protocol';
import { connectInTurn } from '../connecting.ts';
import type { FlowContext, FlowRecord, Outcome, Refusal, RemoteConfig, Target } from '../remote.ts';
import { RemoteError, refusalsOf } from '../remote-error.ts';
import { Silence, withTimeout } from '../waiting.ts';
import { MqttConnection, mqttError } from './mqtt-connection.ts';

/** Reason codes of PUBACK that blame the message, not the server's state. */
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

/** Reason codes of DISCONNECT that no message causes. */
const serverStates: readonly (number | undefined)[] = [
  ReasonCode.serverShuttingDown,
  ReasonCode.sessionTakenOver,
  ReasonCode.useAnotherServer,
  ReasonCode.serverMoved,
];

export class MqttTarget implements Target {
  readonly #remote: RemoteConfig;
  readonly #flow: FlowContext;
  readonly #allowsDollar: boolean;
  readonly #allowsRetain: boolean;
  #connection!: MqttConnection;
  #isWriting = false;
  #isClosed = false;
  /** The last write ended with a connection that is closed or silent. */
  #isBroken = false;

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
    const outcomes: Outcome[] = [];
    this.#isWriting = true;
    const stop = await this.#publishInOrder(records, outcomes).then(() => undefined, mqttError);
    this.#isWriting = false;
    return refusalsOf(outcomes, stop);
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
      const isIdle = !this.#isWriting && !this.#isBroken && connection === this.#connection;
      if (error && isIdle && !this.#isClosed) this.#flow.onLost?.(mqttError(error));
    });
  }

  async #publishInOrder(records: readonly FlowRecord[], outcomes: Outcome[]): Promise<void> {
    const all = await this.#publishAll(records, outcomes);
    if (all === null) return;
    if (!mayBeRefusal(all.error)) throw all.error;
    const suspect = (record: FlowRecord, { message }: Error): void => {
      outcomes.push({ record, reason: message, blames: 'either' });
    };
    if (records.length === 1 || all.error instanceof Silence)
      return suspect(all.lost[0], all.error);
    for (const record of all.lost) {
      const alone = await this.#publishAll([record], outcomes);
      if (alone !== null && !mayBeRefusal(alone.error)) throw alone.error;
      if (alone !== null) return suspect(record, alone.error);
    }
  }

  /** Returns the unacknowledged records if the remote closes the connection or falls silent. */
  async #publishAll(
    records: readonly FlowRecord[],
    outcomes: Outcome[],
  ): Promise<{ lost: FlowRecord[]; error: Error } | null> {
    if (this.#isBroken) {
      void this.#connection.close();
      await this.#connect();
      this.#isBroken = false;
    }
    const known = new Map<FlowRecord, Outcome>();
    let cause: Error | undefined;
    const publish = (record: FlowRecord): Promise<unknown> =>
      this.#publish(record).then(
        () => known.set(record, { record }),
        (error: Error) => {
          const outcome = outcomeOf(record, error);
          if (outcome === null) cause ??= error;
          else known.set(record, outcome);
        },
      );
    await withTimeout(this.#flow.clock, onProgress =>
      Promise.all(records.map(record => publish(record).then(onProgress))),
    ).catch((silence: Error) => {
      cause = silence;
    });
    for (const record of records) if (known.has(record)) outcomes.push(known.get(record)!);
    if (cause === undefined) return null;
    this.#isBroken = true;
    return { lost: records.filter(record => !known.has(record)), error: cause };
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

/** Null if the error is one of the connection. A record that has expired is done. */
function outcomeOf(record: FlowRecord, error: Error): Outcome | null {
  const reason = error.message;
  if (!(error instanceof MqttError)) return error instanceof RangeError ? { record, reason } : null;
  if (error.code === 'expired') return { record };
  if (error.code === 'packet-too-large') return { record, reason };
  if (error.code !== 'publish-refused') return null;
  return { record, reason, blames: messageFaults.includes(error.reasonCode) ? 'record' : 'either' };
}

/** Whether a record may have caused the end of the connection. */
function mayBeRefusal(error: Error): boolean {
  if (!(error instanceof MqttError)) return error instanceof Silence;
  if (error.code === 'server-disconnected') return !serverStates.includes(error.reasonCode);
  return error.code === 'connection-lost';
}
