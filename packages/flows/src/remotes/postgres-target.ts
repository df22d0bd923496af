/**
 * Writes rows to PostgreSQL, in one transaction with the flow's position in `godwit_flows`.
 * It keeps no state in the session, so it also works through a pooler such as PgBouncer.
 */

import { Socket } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { Serializer } from '@godwit/runtime';
import { Client, DatabaseError, type QueryResultRow } from 'pg';
import { addressOf, connectInTurn, flowId, hasTlsFiles } from './connecting.ts';
import {
  type Column,
  columnsQuery,
  PostgresTable,
  parseTablePlace,
  type TablePlace,
} from './postgres-table.ts';
import { formatPosition, parsePosition, positionMismatch } from './record-encoding.ts';
import type { FlowContext, FlowRecord, Position, RemoteConfig, Target } from './remote.ts';
import { RemoteError, toRemoteError } from './remote-error.ts';
import { closeBriefly, silenceMsMax, withTimeout } from './waiting.ts';

/** The table's columns are read again after this time, and before a record is refused. */
const columnsAgeMsMax = 5000;
const queryCanceled = '57014';
/** The errors of the slower of two flows that create `godwit_flows` at the same moment. */
const alreadyCreated: readonly unknown[] = ['23505', '42P07', '42710'];

export class PostgresTarget implements Target {
  readonly #socket: Socket = new Socket();
  readonly #calls: Serializer = new Serializer();
  readonly #client: Client;
  readonly #place: TablePlace;
  readonly #flow: FlowContext;
  #table: PostgresTable | undefined;
  #columnsReadAtMs = 0;
  #isOpen = false;

  static open(remote: RemoteConfig, place: string, flow: FlowContext): Promise<Target> {
    return connectInTurn(remote.urls, async url => {
      const target = new PostgresTarget(remote, url, place, flow);
      try {
        await target.#prepare();
        return target;
      } catch (error) {
        await target.close();
        throw postgresError(error, 0);
      }
    });
  }

  private constructor(remote: RemoteConfig, url: URL, place: string, flow: FlowContext) {
    const address = addressOf(url, 5432);
    const sslMode = hasTlsFiles(remote)
      ? 'verify-full'
      : (url.searchParams.get('sslmode') ?? 'disable');
    this.#place = parseTablePlace(place)!;
    this.#flow = flow;
    this.#client = new Client({
      ...address,
      user: remote.username,
      password: async () => {
        if (remote.password) return remote.password;
        throw new RemoteError('failed', 'the server asks for a password; set passwordFile');
      },
      database: decodeURIComponent(url.pathname.slice(1)),
      ssl: sslMode !== 'disable' && { ...remote.tls, host: address.host },
      application_name: `godwit ${flow.name}`,
      stream: () => this.#socket,
    });
    this.#client.on('error', error => {
      if (this.#isOpen) flow.onLost?.(toRemoteError(error));
      this.#isOpen = false;
    });
  }

  position(): Promise<Position | null> {
    // The lock waits for a write of an earlier connection that is still running.
    const sql = 'select position from godwit_flows where flow = $1 for update';
    return this.#calls
      .run(() => this.#query<{ position: string }>(sql, flowId(this.#flow)))
      .then(rows => parsePosition(rows[0]?.position ?? ''))
      .catch(error => Promise.reject(postgresError(error, 0)));
  }

  async write(records: readonly FlowRecord[], after: Position | null, upTo: Position): Promise<[]> {
    const store = async (): Promise<void> => {
      const ageMs = this.#flow.clock.monotonicMs() - this.#columnsReadAtMs;
      if (ageMs > columnsAgeMsMax) await this.#readColumns();
      try {
        await this.#store(records, after, upTo);
      } catch (error) {
        const isDown = postgresError(error, records.length).kind === 'down';
        if (isDown || !(await this.#readColumns())) throw error;
        await this.#store(records, after, upTo);
      }
    };
    await this.#calls
      .run(store)
      .catch(error => Promise.reject(postgresError(error, records.length)));
    return [];
  }

  async close(): Promise<void> {
    const wasOpen = this.#isOpen;
    this.#isOpen = false;
    if (wasOpen) await closeBriefly(this.#flow.clock, this.#client.end());
    this.#socket.destroy();
  }

  async #prepare(): Promise<void> {
    await withTimeout(this.#flow.clock, () => this.#client.connect());
    await this.#readColumns();
    // "create table if not exists" would need the right to create tables even if it exists.
    const [{ found }] = await this.#query("select to_regclass('godwit_flows') as found");
    if (found === null) await this.#createPositionTable();
    // This write fails on a read-only server, so the next server is tried.
    await this.#query(
      "insert into godwit_flows values ($1, '') on conflict do nothing",
      flowId(this.#flow),
    );
    this.#isOpen = true;
  }

  async #createPositionTable(): Promise<void> {
    const sql = 'create table godwit_flows (flow text primary key, position text not null)';
    await this.#query(sql).catch(error => {
      if (alreadyCreated.includes(error.code)) return;
      throw new RemoteError(postgresError(error, 0).kind, `${error.message} (in: ${sql})`);
    });
  }

  /** Returns whether the columns have changed. */
  async #readColumns(): Promise<boolean> {
    const previous = this.#table?.columns;
    const columns = await this.#query<Column>(columnsQuery, this.#place.table);
    this.#table = new PostgresTable(this.#place, columns);
    this.#columnsReadAtMs = this.#flow.clock.monotonicMs();
    return !isDeepStrictEqual(columns, previous);
  }

  async #store(
    records: readonly FlowRecord[],
    after: Position | null,
    upTo: Position,
  ): Promise<void> {
    const [first, ...others] = this.#table!.statements(records);
    const storeFirst = async (): Promise<void> => {
      const moved = await this.#query(
        `with godwit_moved as (
          update godwit_flows set position = $4 where flow = $2 and position = $3 returning 1
        ), godwit_written as (${first?.sql('exists (table godwit_moved)') ?? 'select $1::json'})
        table godwit_moved`,
        first?.json ?? '[]',
        flowId(this.#flow),
        formatPosition(after),
        formatPosition(upTo),
      );
      if (moved.length === 0) throw positionMismatch();
    };
    if (others.length === 0) return storeFirst();
    // Without the timeout, a connection that the network has cut would keep the position locked.
    await this.#query(`begin; set local idle_in_transaction_session_timeout = ${silenceMsMax}`);
    try {
      await storeFirst();
      for (const { sql, json } of others) await this.#query(sql('true'), json);
      await this.#query('commit');
    } catch (error) {
      await this.#query('rollback').catch(() => {});
      throw error;
    }
  }

  async #query<Row extends QueryResultRow>(sql: string, ...values: string[]): Promise<Row[]> {
    try {
      return (await withTimeout(this.#flow.clock, () => this.#client.query<Row>(sql, values))).rows;
    } catch (error) {
      // After a timeout, later queries would only wait behind this one.
      if (!(error instanceof DatabaseError)) this.#socket.destroy();
      throw error;
    }
  }
}

function postgresError(error: unknown, recordCount: number): RemoteError {
  if (!(error instanceof DatabaseError)) return toRemoteError(error);
  const { code = '', routine = '' } = error;
  const message = `${error.message} (${code})`;
  // 42601, a syntax error, can only come from a value of a type such as tsvector.
  // The routines report a row policy and a trigger's RAISE, whatever the server's language.
  const blamesRow =
    /^(2[123]|42601|44|54|P0)/.test(code) ||
    ['ExecWithCheckOptions', 'exec_stmt_raise'].includes(routine);
  // A refusal makes the flow halve the batch, which also helps against a statement timeout.
  if ((blamesRow && recordCount > 0) || (code === queryCanceled && recordCount > 1)) {
    return new RemoteError('refused', message);
  }
  return new RemoteError(/^(0A|28|3D|3F|42)/.test(code) ? 'failed' : 'down', message);
}
