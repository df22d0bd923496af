/**
 * Turns records into SQL statements for one table, without I/O. Names in the SQL come from the
 * configuration and the database's catalog. Payloads travel unchanged in a JSON parameter, so they
 * never become SQL and numbers keep all their digits.
 */
import { isDeletion, parseJson, textOf } from './record-encoding.ts';
import type { FlowRecord } from './remote.ts';
import { RemoteError } from './remote-error.ts';

export interface TablePlace {
  /** The quoted name of the table. */
  readonly table: string;
  /** If set, a record replaces the row that has the same value in this column. */
  readonly keyColumn: string | undefined;
}

/** A row of the result of `columnsQuery`. */
export interface Column {
  readonly name: string;
  readonly type: string;
  readonly isInteger: boolean;
  /** Leaving the column out of an INSERT may give something other than NULL. */
  readonly hasDefault: boolean;
  readonly isSerial: boolean;
  readonly isWritable: boolean;
}

export interface Statement {
  /** Returns SQL that changes rows only if `condition` holds. Its parameter $1 is `json`. */
  sql(condition: string): string;
  readonly json: string;
}

interface Row {
  readonly json: string;
  /** The parsed payload; null if the row is to be deleted. */
  readonly fields: Readonly<Record<string, unknown>> | null;
}

/** Consecutive rows that one statement can write. */
interface Run {
  readonly first: Row;
  readonly names: Set<string>;
  readonly rows: string[];
}

export const columnsQuery = `
select attname as name, format_type(atttypid, atttypmod) as type,
  array[atttypid, typbasetype]::regtype[] && '{int2,int4,int8}' as "isInteger",
  atthasdef or attidentity <> '' or typtype = 'd' or relkind not in ('r', 'p') as "hasDefault",
  pg_get_serial_sequence($1::text, attname) is not null as "isSerial",
  attgenerated = '' and attidentity <> 'a'
    and has_column_privilege(attrelid, attnum, 'insert') as "isWritable"
from pg_attribute join pg_type on pg_type.oid = atttypid join pg_class on pg_class.oid = attrelid
where attrelid = $1::text::regclass and attnum > 0 and not attisdropped order by attnum`;

export function parseTablePlace(place: string): TablePlace | null {
  const match = /^([^./]+(?:\.[^./]+)?)(?:\/([^/]+))?$/.exec(place);
  return match && { table: match[1].split('.').map(quote).join('.'), keyColumn: match[2] };
}

export class PostgresTable {
  readonly columns: readonly Column[];
  readonly #place: TablePlace;
  readonly #namesWithDefault: readonly string[];

  constructor(place: TablePlace, columns: readonly Column[]) {
    const { table, keyColumn } = place;
    if (!columns.some(column => column.isWritable)) {
      throw new RemoteError('failed', `permission denied to insert into ${table}`);
    }
    if (keyColumn !== undefined && !columns.some(column => column.name === keyColumn)) {
      throw new RemoteError('failed', `${table} has no column ${quote(keyColumn)}`);
    }
    this.columns = columns;
    this.#place = place;
    this.#namesWithDefault = columns.filter(column => column.hasDefault).map(({ name }) => name);
  }

  /** @throws RemoteError `refused` if a payload is no JSON object or has an unknown field */
  statements(records: readonly FlowRecord[]): Statement[] {
    const { keyColumn } = this.#place;
    const rows = keyColumn === undefined ? records.map(parseRow) : latestRows(records, keyColumn);
    const runs: Run[] = [];
    let run: Run | undefined;
    for (const row of rows) {
      if (run === undefined || !this.#canShareStatement(run.first, row)) {
        run = { first: row, names: new Set(), rows: [] };
        runs.push(run);
      }
      for (const name in row.fields) run.names.add(name);
      run.rows.push(row.json);
    }
    return runs.map(({ first, names, rows }) => ({
      sql: first.fields === null ? this.#delete() : this.#insert(names),
      json: `[${rows.join()}]`,
    }));
  }

  /** A default applies only if the statement leaves its column out. */
  #canShareStatement({ fields: a }: Row, { fields: b }: Row): boolean {
    if (a === null || b === null) return a === b;
    return this.#namesWithDefault.every(name => Object.hasOwn(a, name) === Object.hasOwn(b, name));
  }

  #column(name: string): Column {
    const column = this.columns.find(column => column.name === name);
    if (column?.isWritable) return column;
    const what = column === undefined ? 'column' : 'writable column';
    throw new RemoteError(
      'refused',
      `${this.#place.table} has no ${what} ${JSON.stringify(name.slice(0, 64))}`,
    );
  }

  #insert(names: ReadonlySet<string>): Statement['sql'] {
    const columns = [...names].map(name => this.#column(name));
    const rows =
      columns.length === 0
        ? 'select from json_array_elements($1)'
        : `(${[...names].map(quote).join()}) ${selectFromJson(columns)}`;
    return condition =>
      `insert into ${this.#place.table} ${rows} where ${condition} ${this.#onConflict(names)}`;
  }

  #onConflict(names: ReadonlySet<string>): string {
    const { keyColumn } = this.#place;
    if (keyColumn === undefined) return '';
    const assignments = this.columns
      .filter(({ name, isWritable, isSerial }) => names.has(name) || (isWritable && !isSerial))
      .map(({ name }) => `${quote(name)} = excluded.${quote(name)}`);
    return `on conflict (${quote(keyColumn)}) do update set ${assignments.join()}`;
  }

  #delete(): Statement['sql'] {
    const key = this.#column(this.#place.keyColumn!);
    const matches = `${quote(key.name)} in (${selectFromJson([key])})`;
    return condition => `delete from ${this.#place.table} where ${matches} and ${condition}`;
  }
}

/** Integers are read as `numeric` and cast through text: 21.0 and 1e3 pass, and 21.5 is an error. */
function selectFromJson(columns: readonly Column[]): string {
  const values = columns.map(({ name, type, isInteger }) =>
    isInteger ? `trim_scale(${quote(name)})::text::${type}` : quote(name),
  );
  const types = columns.map(
    ({ name, type, isInteger }) => `${quote(name)} ${isInteger ? 'numeric' : type}`,
  );
  return `select ${values.join()} from json_to_recordset($1) as fields(${types.join()})`;
}

function parseRow({ payload }: FlowRecord): Row {
  const json = textOf(payload) ?? '';
  const fields = parseJson(json);
  if (typeof fields !== 'object' || fields === null || Array.isArray(fields)) {
    throw new RemoteError('refused', 'the payload is not a JSON object');
  }
  return { json, fields: fields as Row['fields'] };
}

/** Keeps the last row for each key, because one statement cannot change a row twice. */
function latestRows(records: readonly FlowRecord[], keyColumn: string): Iterable<Row> {
  const rows = new Map<string | Row, Row>();
  for (const record of records) {
    const row = isDeletion(record)
      ? { json: JSON.stringify({ [keyColumn]: record.key }), fields: null }
      : parseRow(record);
    const value = row.fields === null ? record.key : row.fields[keyColumn];
    if (value === undefined || value === null) {
      throw new RemoteError('refused', `the payload has no value for ${quote(keyColumn)}`);
    }
    // JSON.parse rounds large numbers, so only the database can tell whether two are equal.
    const key = typeof value === 'string' || Number.isSafeInteger(value) ? String(value) : row;
    rows.delete(key);
    rows.set(key, row);
  }
  return rows.values();
}

function quote(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}
