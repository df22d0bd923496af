/**
 * One replicated log as a JetStream stream. Appends name the expected last sequence; reads are
 * direct gets, which need no consumer and no leader. The stream's limits are never changed, since
 * a late change by a replaced home could make the servers discard records.
 */
import { randomUUID } from 'node:crypto';
import { type Clock, sleep } from '@godwit/runtime';
import { EngineError } from '@godwit/storage';
import {
  isLocked,
  type LogRecord,
  type ReplicatedLog,
  replacedError,
} from '@godwit/storage-local/replicated';
import { headers, type Msg, type NatsConnection } from '@nats-io/transport-node';
import { freeBuffers } from './free-buffers.ts';
import type { ServerPool } from './server-pool.ts';

export const recordBytesMax: number = 512 * 1024;
const requestMs = 1_000;
const batchMs = 3_000;
const retryMs = 100;
/** Longer than an election of the log servers, which takes 4 to 9 s. */
const patienceMs = 12_000;
/** A process that was frozen for longer than its patience still asks again. */
const attemptsMin = 4;
const batch = { batch: 1_000, max_bytes: 1024 * 1024 };
const unfreedBytesMax = 512 * 1024;
const idHeader = 'Nats-Msg-Id';
const ErrorCode = { nameInUse: 10_058, wrongLastSequence: 10_071, appendInFlight: 10_164 } as const;

/** Which servers hold a stream. */
export interface Placement {
  readonly leader?: string;
  readonly replicas?: readonly { readonly name: string; readonly current: boolean }[];
}

interface Answer {
  readonly error?: { readonly err_code: number; readonly description: string };
  readonly seq?: number;
  readonly cluster?: Placement;
}

export class NatsLog implements ReplicatedLog {
  readonly recordBytesMax: number = recordBytesMax;
  readonly #pool: ServerPool;
  readonly #clock: Clock;
  readonly #subject: string;
  readonly #stream: string;
  readonly #recordsMax: number;
  /** Bytes read since the last `freeBuffers`. */
  #unfreedBytes = 0;

  /** @param recordsMax how many of the newest records are kept; -1: all */
  constructor(pool: ServerPool, clock: Clock, subject: string, recordsMax: number) {
    this.#pool = pool;
    this.#clock = clock;
    this.#subject = subject;
    this.#stream = streamOf(subject);
    this.#recordsMax = recordsMax;
  }

  create(): Promise<void> {
    const config = {
      name: this.#stream,
      subjects: [this.#subject],
      storage: 'file',
      num_replicas: this.#pool.states.length,
      max_msgs: this.#recordsMax,
      allow_direct: true,
      deny_delete: true,
      duplicate_window: 20e9,
    };
    return this.#retry(async connection => {
      // A log that can be read exists, even while the servers cannot manage streams.
      const exists = await this.#get(connection, { seq: 1 }).then(
        () => true,
        () => false,
      );
      if (!exists) await this.#manage(connection, 'CREATE', config);
    });
  }

  append(bytes: Uint8Array, after: number): Promise<void> {
    const id = randomUUID();
    return this.#retry(async connection => {
      const { error, seq } = await this.#publish(connection, bytes, after, id);
      if (error === undefined && seq === after + 1) return;
      if (error?.err_code !== ErrorCode.wrongLastSequence) {
        throw new Error(error?.description ?? `record ${after + 1} was stored as ${seq}`);
      }
      // The record in the way may be this one, from an attempt whose answer was lost.
      const next = await this.#get(connection, { seq: after + 1, next_by_subj: this.#subject });
      if (next === null) throw new Error(error.description);
      if (next.headers?.get(idHeader) !== id) throw replacedError();
    });
  }

  read(from: number): Promise<readonly LogRecord[]> {
    // Between two batches, few buffers are alive to survive the collection.
    if (this.#unfreedBytes >= unfreedBytesMax) {
      this.#unfreedBytes = 0;
      freeBuffers();
    }
    return this.#once(async connection => {
      const request = JSON.stringify({ ...batch, seq: from, next_by_subj: this.#subject });
      const options = { strategy: 'sentinel', maxWait: batchMs } as const;
      const records: LogRecord[] = [];
      for await (const message of await connection.requestMany(this.#direct, request, options)) {
        if (!hasRecord(message)) return records;
        records.push(recordOf(message));
        this.#unfreedBytes += message.data.length;
      }
      if (records.length === 0) throw new Error('timeout');
      return records;
    });
  }

  last(): Promise<LogRecord | null> {
    return this.#once(async connection => {
      const message = await this.#get(connection, { last_by_subj: this.#subject });
      return message && recordOf(message);
    });
  }

  async trim(number: number): Promise<void> {
    // To JetStream, a purge up to 0 means everything.
    if (number > 1) await this.#retry(to => this.#manage(to, 'PURGE', { seq: number }));
  }

  /** Whether a leader takes appends now. Asks with an append that can never succeed. */
  isWritable(): Promise<boolean> {
    const refusals: readonly number[] = [ErrorCode.wrongLastSequence, ErrorCode.appendInFlight];
    return this.#once(to => this.#publish(to, new Uint8Array(0), Number.MAX_SAFE_INTEGER)).then(
      ({ error }) => refusals.includes(error?.err_code ?? 0),
      () => false,
    );
  }

  async placement(): Promise<Placement> {
    return (await this.#once(to => this.#manage(to, 'INFO', {}))).cluster ?? {};
  }

  async moveLeader(preferred: string): Promise<void> {
    await this.#once(to => this.#manage(to, 'LEADER.STEPDOWN', { placement: { preferred } }));
  }

  get #direct(): string {
    return `$JS.API.DIRECT.GET.${this.#stream}`;
  }

  async #publish(
    to: NatsConnection,
    bytes: Uint8Array,
    after: number,
    id?: string,
  ): Promise<Answer> {
    const fields = headers();
    fields.set('Nats-Expected-Last-Sequence', String(after));
    if (id !== undefined) fields.set(idHeader, id);
    return (await to.request(this.#subject, bytes, { timeout: requestMs, headers: fields })).json();
  }

  async #get(from: NatsConnection, request: object): Promise<Msg | null> {
    const message = await from.request(this.#direct, JSON.stringify(request), {
      timeout: requestMs,
    });
    return hasRecord(message) ? message : null;
  }

  async #manage(to: NatsConnection, action: string, request: object): Promise<Answer> {
    const subject = `$JS.API.STREAM.${action}.${this.#stream}`;
    const message = await to.request(subject, JSON.stringify(request), { timeout: requestMs });
    const answer = message.json<Answer>();
    if (answer.error === undefined || answer.error.err_code === ErrorCode.nameInUse) return answer;
    throw new Error(answer.error.description);
  }

  async #once<T>(request: (connection: NatsConnection) => Promise<T>): Promise<T> {
    try {
      return await this.#pool.use(request);
    } catch (cause) {
      if (isLocked(cause)) throw cause;
      const servers = this.#pool.states.map(({ url }) => url).join(', ');
      const message = `the log servers ${servers} do not serve ${this.#stream}`;
      throw new EngineError('io', `${message}: ${(cause as Error).message}`, { cause });
    }
  }

  async #retry<T>(request: (connection: NatsConnection) => Promise<T>): Promise<T> {
    const untilMs = this.#clock.monotonicMs() + patienceMs;
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await this.#once(request);
      } catch (error) {
        const isLate = attempt >= attemptsMin && this.#clock.monotonicMs() > untilMs;
        if (isLate || isLocked(error) || this.#pool.isClosed) throw error;
      }
      await sleep(this.#clock, retryMs);
    }
  }
}

export function streamOf(subject: string): string {
  return subject.replaceAll('.', '_');
}

/** False for the end of a batch (204) and for "no such message" (404). Throws other statuses. */
function hasRecord({ headers: fields }: Msg): boolean {
  const code = fields?.code ?? 0;
  if (code === 0 || code === 204 || code === 404) return code === 0;
  throw new Error(`status ${code} ${fields?.description}`);
}

function recordOf(message: Msg): LogRecord {
  return { number: Number(message.headers?.last('Nats-Sequence')), bytes: message.data };
}
