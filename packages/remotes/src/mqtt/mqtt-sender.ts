/**
 * Publishes records to another MQTT broker, at its pace, until one of them fails. After a failure that
 * has cost all messages in flight, it sends one, and allows one more for each acknowledgement.
 */
import { type Client, MqttError, type PublishInit } from '@godwit/client';
import { isValidTopicName, type QoS, ReasonCode } from '@godwit/protocol';
import { sleep } from '@godwit/runtime';
import { wireBytesOf } from '../link-speed.ts';
import { arrivalMs } from '../record-encoding.ts';
import type { FlowContext, FlowRecord, Outcome, RemoteConfig } from '../remote.ts';
import { isDoubtful, RemoteError } from '../remote-error.ts';
import { isTurnOver, nextTurn } from '../turns.ts';
import { withTimeout } from '../waiting.ts';
import { connectMqtt, type MqttConnection, mqttError } from './mqtt-connection.ts';
import { NewerValues } from './newer-values.ts';
import type { SendingPace } from './pace.ts';
import { ownMarkOf, type RemoteValue, remoteValues } from './remote-values.ts';
import { askedTopicsMax } from './retained-topics.ts';
import { dryRunWord, isExactlyOnce, refillProperty, siteIdOf, siteProperty } from './site-marks.ts';

/** Reason codes that blame the message, not the server's state. */
export const messageFaults: readonly (number | undefined)[] = [
  ReasonCode.malformedPacket,
  ReasonCode.protocolError,
  ReasonCode.implementationSpecificError,
  ReasonCode.notAuthorized,
  ReasonCode.topicNameInvalid,
  ReasonCode.packetTooLarge,
  ReasonCode.payloadFormatInvalid,
  ReasonCode.retainNotSupported,
];

const rateCodes: readonly (number | undefined)[] = [
  ReasonCode.quotaExceeded,
  ReasonCode.messageRateTooHigh,
];

const questionHangUpsMax = 3;

/** What became of the first records of a call. The others were not sent. */
export interface SentRecords {
  /** In the order of sending. */
  readonly outcomes: Outcome[];
  /** The records that were in flight when the connection ended or fell silent. */
  readonly lost: FlowRecord[];
  /** Why records were lost. */
  readonly error: Error | undefined;
}

/** The progress of one batch of records on its way to the remote broker. */
interface Sending {
  /** The records that were sent, in order; null while there is no answer. */
  readonly answers: Map<FlowRecord, Outcome | null>;
  /** The centre only checks the records, and the first one that passes ends the call. */
  readonly isDryRun: boolean;
  isStopped: boolean;
  error?: Error;
  /** The first record that was refused in a way that fits a rate limit. */
  overRate?: FlowRecord;
}

export function idOf(record: FlowRecord): number {
  return siteIdOf(record.position.number, arrivalMs(record), record.topic);
}

export class MqttSender {
  /** The target is in a write, which itself reports the end of the connection. */
  isWriting = false;
  /** The newest record that the remote has acknowledged. */
  lastAccepted: FlowRecord | undefined;
  /** The number of the newest retained message that the remote has acknowledged; 0 for none. */
  lastRetainedNumber = 0;
  /** The centre may have later values from this site than the backlog, as after a restore of the site. */
  mayBeBehind = false;
  readonly #remote: RemoteConfig;
  readonly #flow: FlowContext;
  readonly #allowsDollar: boolean;
  readonly #allowsRetain: boolean;
  readonly #isMarking: boolean;
  readonly #closing = new AbortController();
  #connection: MqttConnection | undefined;
  #newer: NewerValues | undefined;
  /** The last call ended with a connection that is closed or silent. */
  #isBroken = false;
  #window = Infinity;
  /** Connections in a row that have ended while the remote was asked for retained messages. */
  #questionHangUps = 0;
  /** The messages that the remote has accepted on this connection. */
  #acceptedCount = 0;

  constructor(remote: RemoteConfig, place: string, flow: FlowContext) {
    this.#remote = remote;
    this.#flow = flow;
    this.#allowsDollar = place.startsWith('$');
    this.#allowsRetain = remote.urls[0].searchParams.get('retain') !== 'false';
    this.#isMarking = isExactlyOnce(remote.urls[0]);
  }

  get client(): Client {
    return this.#connection!.client;
  }

  get pace(): SendingPace {
    return this.#connection!.pace;
  }

  /** Opens a connection in place of the current one. */
  async connect(): Promise<void> {
    const { signal } = this.#closing;
    signal.throwIfAborted();
    this.#isBroken = true;
    void this.#connection?.close();
    const role = this.#isMarking ? 'site' : 'target';
    const connection = await connectMqtt(this.#remote, this.#flow, role, one => one.ready());
    if (signal.aborted) {
      await connection.leave(this.#flow);
      throw new RemoteError('down', 'the connection was closed');
    }
    [this.#connection, this.#isBroken, this.#acceptedCount] = [connection, false, 0];
    this.#newer = new NewerValues(connection.client, this.#flow, connection.readyAtMs);
    void connection.client.closed.then(error => {
      const isIdle = !this.isWriting && !this.#isBroken && connection === this.#connection;
      if (isIdle && !signal.aborted)
        this.#flow.onLost?.(mqttError(error ?? 'the connection was closed'));
    });
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await (this.#isBroken ? this.#connection?.close() : this.#connection?.leave(this.#flow));
  }

  /** Settles or loses at least one record. @throws if it cannot connect, or ask for retained topics */
  async send(all: readonly FlowRecord[], isDryRun: boolean = false): Promise<SentRecords> {
    if (this.#isBroken) await this.connect();
    const end = all.findIndex(
      ({ isState }, at) => isState !== all[0].isState || (isState && at === askedTopicsMax),
    );
    const records = end === -1 || isDryRun ? all : all.slice(0, end);
    const asks = all[0].isState && !isDryRun && !this.#connection!.isBridge;
    const needless = asks ? await this.#retainedOf(records) : missedOf(records, this.#connection!);
    if (this.#isMarking && !isDryRun)
      for (const one of await this.#staleDeletionsOf(records)) needless.add(one);
    const sending: Sending = { answers: new Map(), isDryRun, isStopped: false };
    const largestBytes = records.reduce((most, one) => Math.max(most, wireBytesOf(one)), 0);
    const connection = this.#connection!;
    connection.uploads.set(this.#flow, largestBytes);
    await withTimeout(
      this.#flow,
      onProgress => this.#sendInWindow(records, needless, sending, onProgress),
      () => connection.uploadBytes,
    ).catch((silence: Error) => {
      [sending.error, sending.isStopped] = [silence, true];
    });
    connection.uploads.delete(this.#flow);
    const { answers, error, overRate, isStopped } = sending;
    if (overRate !== undefined) this.pace.noteRefused(overRate.position.number);
    if (error !== undefined || (isStopped && this.#isMarking)) this.#window = 1;
    if (error instanceof MqttError && error.code === 'keep-alive-timeout')
      this.#flow.line?.noteTimeout();
    this.#isBroken = error !== undefined;
    const outcomes = [...answers.values()].filter(outcome => outcome !== null);
    for (const { record } of outcomes) connection.sends?.forget(this.#keyOf(record));
    return {
      outcomes,
      lost: error === undefined ? [] : records.filter(record => answers.get(record) === null),
      error,
    };
  }

  /**
   * Asks the remote for its retained messages, and returns the records that need not be sent again.
   * The set is empty if the remote closes the connection instead of answering.
   */
  async #retainedOf(records: readonly FlowRecord[]): Promise<Set<FlowRecord>> {
    const topics = records.map(({ place }) => place);
    const bytes = records.reduce((sum, record) => sum + wireBytesOf(record), 0);
    while (this.#questionHangUps < questionHangUpsMax) {
      try {
        const found = await withTimeout(
          this.#flow,
          () => remoteValues(this.client, this.#flow.clock, topics),
          () => bytes,
        );
        this.#questionHangUps = 0;
        return new Set(records.filter(record => !this.#mends(record, found.get(record.place))));
      } catch (error) {
        // After a new connection, a centre would have to be asked for its position.
        if (this.#isMarking || !(error instanceof MqttError)) throw error;
        this.#questionHangUps += 1;
        await this.connect();
      }
    }
    return new Set();
  }

  /** Whether a value or a deletion of a refill must replace what the remote has. */
  #mends(record: FlowRecord, value: RemoteValue | undefined): boolean {
    const isDeletion = record.payload.length === 0;
    if (value === undefined) return !isDeletion;
    if (!this.#isMarking || Buffer.compare(value.payload, record.payload) === 0) return false;
    const mark = ownMarkOf(value, record);
    // The site knows only the second in which it has retained a value.
    if (mark !== undefined) return (mark.timeMs ?? 0) < arrivalMs(record) + (isDeletion ? 1 : 1000);
    // A value that only this site writes comes back after another client has deleted it.
    if (!this.#flow.isReadBack) return value.payload.length === 0;
    if (value.payload.length === 0) return !(value.setAtMs > record.arrivedAtMs!);
    // A record whose time is unknown has that of its refill.
    return (
      value.setByMs <= record.arrivedAtMs! && record.arrivedAtMs! < this.#connection!.readyAtMs
    );
  }

  /** The deletions of a backlog that are older than the centre's value. Without their flag, they mean nothing. */
  async #staleDeletionsOf(records: readonly FlowRecord[]): Promise<FlowRecord[]> {
    if (!this.mayBeBehind && !this.#flow.isReadBack) return [];
    await this.#newer!.learn(records);
    return records.filter(record => record.payload.length === 0 && this.#isStale(record));
  }

  /** Whether a record must not replace the centre's retained value. */
  #isStale(record: FlowRecord): boolean {
    const newer = this.#newer!;
    if (this.mayBeBehind && newer.isSuperseded(record)) return true;
    // Only a flow whose topics are read back gets another client's value in place of its own.
    return this.#flow.isReadBack === true && newer.isOvertaken(record);
  }

  /** @param needless the records that are done without being sent */
  async #sendInWindow(
    records: readonly FlowRecord[],
    needless: ReadonlySet<FlowRecord>,
    sending: Sending,
    onProgress: () => void,
  ): Promise<void> {
    const { inflightMax, isBridge } = this.#connection!;
    const flight: Promise<void>[] = [];
    const firstCount = this.#acceptedCount;
    let answered = 0;
    for (const record of records) {
      if (needless.has(record)) {
        sending.answers.set(record, { record });
        continue;
      }
      while (flight.length - answered >= Math.min(this.#window, inflightMax))
        await flight[answered++];
      const isIdle = sending.isStopped || this.#secondsLeft(record) === 0;
      const waitMs = isIdle ? 0 : this.pace.takeTurn();
      if (waitMs > 0) await sleep(this.#flow.clock, waitMs, this.#closing.signal);
      else if (isBridge && isTurnOver(flight.length)) await nextTurn(this.#flow.clock);
      if (sending.isStopped) break;
      if (this.#secondsLeft(record) === 0) {
        sending.answers.set(record, { record });
        continue;
      }
      const count = firstCount + (sending.isDryRun ? 0 : flight.length);
      flight.push(this.#sendOne(record, count, sending).then(onProgress));
    }
    await Promise.all(flight);
  }

  /** The rest of a record's expiry interval, which goes on while the record waits for the line. */
  #secondsLeft({ expiresAtMs }: FlowRecord): number | undefined {
    if (expiresAtMs === undefined) return undefined;
    return Math.max(0, Math.ceil((expiresAtMs - this.#flow.clock.monotonicMs()) / 1000));
  }

  async #sendOne(record: FlowRecord, count: number, sending: Sending): Promise<void> {
    const { isDryRun } = sending;
    sending.answers.set(record, null);
    try {
      await this.#publish(record, count, isDryRun);
      sending.answers.set(record, { record });
      if (isDryRun) sending.isStopped = true;
      else this.#noteAccepted(record);
    } catch (error) {
      const outcome = outcomeOf(record, error as Error);
      sending.answers.set(record, outcome);
      if (outcome === null) sending.error ??= error as Error;
      if (rateCodes.includes((error as MqttError).reasonCode)) sending.overRate ??= record;
      sending.isStopped ||= outcome === null || isDoubtful(outcome);
      if (isDryRun) this.#window += 1;
      else sending.isStopped ||= this.#isMarking;
    }
  }

  #noteAccepted(record: FlowRecord): void {
    this.#acceptedCount += 1;
    this.#window += 1;
    this.pace.noteAccepted(record.position.number);
    this.lastAccepted = record;
    if (this.#retains(record)) this.lastRetainedNumber = record.position.number;
  }

  #retains(record: FlowRecord): boolean {
    if (!record.retain || this.#isStale(record)) return false;
    return this.#allowsRetain && this.client.server?.retainAvailable === true;
  }

  /** @param count the messages that the remote must have accepted before this one */
  #publish(record: FlowRecord, count: number, isDryRun: boolean): Promise<unknown> {
    const { place, payload, properties } = record;
    this.#closing.signal.throwIfAborted();
    if (!isValidTopicName(place)) throw new RangeError('the result of `to` is not a valid topic');
    if (place.startsWith('$') && !this.#allowsDollar) {
      throw new RangeError('a topic may start with "$" only if `to` spells it out');
    }
    const { client, qos, sends } = this.#connection!;
    const { maximumQoS } = client.server!;
    const options: PublishInit = {
      qos: Math.min(record.qos ?? qos, maximumQoS) as QoS,
      retain: this.#retains(record),
    };
    if (client.protocolVersion === 5) {
      const { messageExpiryInterval, ...others } = properties;
      // The last second may end between the check in the window and this call.
      const seconds =
        record.expiresAtMs === undefined ? messageExpiryInterval : this.#secondsLeft(record) || 1;
      Object.assign(options, others);
      if (seconds !== undefined) options.expiryMs = Math.min(seconds, 0xffff_fffe) * 1000;
    }
    if (this.#isMarking) {
      const mark = [idOf(record), arrivalMs(record), count].map(value => value.toString(36));
      if (isDryRun) mark.push(dryRunWord);
      options.userProperties = [
        ...(properties.userProperties ?? []),
        ...(record.isState ? [refillProperty] : []),
        [siteProperty, mark.join(' ')],
      ];
    }
    return sends !== undefined && options.qos === 2
      ? sends.publish(client, this.#keyOf(record), record, options)
      : client.publish(place, payload, options);
  }

  /** A text that stays the same when a record is built again, and differs for all other records. */
  #keyOf({ position, index, timeMs, place }: FlowRecord): string {
    return `${this.#flow.name} ${position.epoch} ${position.number} ${index} ${timeMs} ${place}`;
  }
}

/** The records that `whenOffline` skips. The last retained value of each topic is not among them. */
function missedOf(records: readonly FlowRecord[], { readyAtMs }: MqttConnection): Set<FlowRecord> {
  const missed = records.filter(({ connectedByMs = Infinity }) => connectedByMs < readyAtMs);
  const states = new Map(missed.filter(one => one.retain).map(one => [one.place, one]));
  return new Set(missed.filter(one => states.get(one.place) !== one));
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
