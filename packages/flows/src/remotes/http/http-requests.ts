/**
 * Divides a write into HTTP requests, and collects their outcomes. It tries nothing twice, except
 * that it halves a request of many records to find those that the service refuses.
 */
import type { Blame, FlowRecord, Outcome, Refusal } from '../remote.ts';
import { isDoubtful, type RemoteError, refusalsOf, toRemoteError } from '../remote-error.ts';

const concurrency = 16;
/** A write ends after this many failures in a row, to spare a service that is down. */
const failuresInRowMax = 32;
const requestRecordsMax = 1000;
const requestBytesMax = 1024 * 1024;

/** Why a request has failed. */
export interface RequestFailure {
  readonly reason: string;
  readonly blames: Blame;
  /** If all requests fail like this, a person has to act. */
  readonly needsOperator?: boolean;
  /** The service did not answer, so further requests would probably take as long. */
  readonly isSilence?: boolean;
}

/** Sends one request. Resolves with null on success; rejects if no request can succeed now. */
export type Send = (records: readonly FlowRecord[]) => Promise<RequestFailure | null>;

export class HttpRequests {
  readonly #send: Send;
  /** One list for each request, in the order in which the requests were started. */
  readonly #outcomes: Outcome[][] = [];
  /** The keys whose later records must wait. */
  readonly #blocked = new Set<string>();
  #failuresInRow = 0;
  #needsOperator = false;
  #stop: RemoteError | undefined;

  constructor(send: Send) {
    this.#send = send;
  }

  /** One request for each record: 16 at a time, in order for each key. */
  async sendEach(records: readonly FlowRecord[]): Promise<Refusal[]> {
    const lanes = Map.groupBy(records, ({ key }) => key).values();
    const work = async (): Promise<void> => {
      for (const lane of lanes) for (const record of lane) await this.#request([record]);
    };
    await Promise.all(Array.from({ length: concurrency }, work));
    return this.#result();
  }

  /** Few requests for each path, one after another. */
  async sendTogether(records: readonly FlowRecord[]): Promise<Refusal[]> {
    for (const group of Map.groupBy(records, ({ place }) => place).values()) {
      let [part, bytes]: [FlowRecord[], number] = [[], 0];
      for (const record of group) {
        if (part.length === requestRecordsMax || bytes + record.payload.length > requestBytesMax) {
          await this.#request(part);
          [part, bytes] = [[], 0];
        }
        part.push(record);
        bytes += record.payload.length + 1;
      }
      await this.#request(part);
    }
    return this.#result();
  }

  async #request(all: readonly FlowRecord[]): Promise<void> {
    const records = all.filter(({ key }) => !this.#blocked.has(key));
    if (records.length === 0 || this.#stop || this.#failuresInRow >= failuresInRowMax) return;
    const outcomes: Outcome[] = [];
    this.#outcomes.push(outcomes);
    const failure = await this.#send(records).catch(error => this.#stopFor(toRemoteError(error)));
    if (failure === undefined) return;
    if (failure === null) {
      if (this.#failuresInRow < failuresInRowMax) this.#failuresInRow = 0;
      for (const record of records) outcomes.push({ record });
    } else if (records.length > 1 && failure.blames !== 'target' && !failure.isSilence) {
      if (failure.blames === 'either')
        this.#failuresInRow = Math.min(this.#failuresInRow + 1, failuresInRowMax - 1);
      await this.#request(records.slice(0, records.length >> 1));
      await this.#request(records.slice(records.length >> 1));
    } else {
      outcomes.push({ record: records[0], reason: failure.reason, blames: failure.blames });
      if (!isDoubtful(outcomes[0])) return;
      for (const { key } of records) this.#blocked.add(key);
      this.#failuresInRow += failure.isSilence ? failuresInRowMax : 1;
      this.#needsOperator ||= failure.needsOperator === true;
    }
  }

  #stopFor(error: RemoteError): undefined {
    if (this.#stop === undefined || error.retryAfterMs > this.#stop.retryAfterMs)
      this.#stop = error;
  }

  #result(): Refusal[] {
    return refusalsOf(this.#outcomes.flat(), this.#stop, this.#needsOperator ? 'failed' : 'down');
  }
}
