/**
 * Turns rows into SQL statements for one table of MySQL or MariaDB, without I/O. The library escapes
 * every value. Values that the server would change without an error are refused here.
 */
import { escapeId, escape as literal } from 'mysql2';
import type { Refusal, TargetOptions } from '../remote.ts';
import { type Column, exactFields, type Row, type TablePlace } from './table-rows.ts';

export interface MysqlColumn extends Column {
  readonly isJson: boolean;
}

/** A row as SQL. */
export interface Tuple {
  readonly row: Row;
  /** The values in parentheses; for a deletion, the condition. */
  readonly sql: string;
}

const zonedTime =
  /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d)?)(\.\d+)? ?(?:Z|([+-]\d\d):?(\d\d)?)$/i;

export function quote(name: string): string {
  return escapeId(name, true);
}

/** The name of the table in SQL. */
export function tableName({ names }: TablePlace): string {
  return names.map(quote).join('.');
}

export class MysqlTable {
  readonly #name: string;
  readonly #writable: readonly MysqlColumn[];
  readonly #keyColumns: readonly MysqlColumn[];
  readonly #onDuplicate: string;

  constructor(place: TablePlace, columns: readonly MysqlColumn[], options: TargetOptions) {
    this.#name = tableName(place);
    this.#writable = columns.filter(column => column.isWritable);
    this.#keyColumns = columns.filter(({ name }) => place.keyColumns.includes(name));
    this.#onDuplicate = this.#onDuplicateOf(options);
  }

  /** @param bytesMax the size of the largest statement that the server takes */
  tuples(rows: readonly Row[], bytesMax: number): { tuples: Tuple[]; refusals: Refusal[] } {
    const tuples: Tuple[] = [];
    const refusals: Refusal[] = [];
    for (const row of rows) {
      try {
        const sql = this.#tupleOf(row);
        if (sql.length > bytesMax / 3 && Buffer.byteLength(sql) > bytesMax) {
          throw new RangeError("the row is larger than the server's max_allowed_packet");
        }
        tuples.push({ row, sql });
      } catch (error) {
        if (!(error instanceof RangeError)) throw error;
        refusals.push({ record: row.record, reason: error.message });
      }
    }
    return { tuples, refusals };
  }

  /** @param tuples all of them are deletions, or none is */
  statement(tuples: readonly Tuple[]): string {
    const parts = tuples.map(({ sql }) => sql);
    if (tuples[0].row.isDeletion) return `delete from ${this.#name} where ${parts.join(' or ')}`;
    const names = this.#writable.map(({ name }) => quote(name)).join();
    return `insert into ${this.#name} (${names}) values ${parts.join()} ${this.#onDuplicate}`;
  }

  #tupleOf(row: Row): string {
    const fields = exactFields(row);
    const sqlOf = (column: MysqlColumn): string =>
      Object.hasOwn(fields, column.name)
        ? sqlValue(column, fields[column.name], row.record.byteFields?.includes(column.name))
        : 'default';
    if (!row.isDeletion) return `(${this.#writable.map(sqlOf).join()})`;
    return `(${this.#keyColumns.map(column => `${quote(column.name)} = ${sqlOf(column)}`).join(' and ')})`;
  }

  /** `insert ignore` is no choice for skipping: it would also store bad values, cut to fit. */
  #onDuplicateOf({ existingRows }: TargetOptions): string {
    const keys = this.#keyColumns.map(({ name }) => quote(name));
    const first = keys[0] ?? quote(this.#writable[0]?.name ?? '');
    if (keys.length === 0)
      return existingRows === 'skip' ? `on duplicate key update ${first} = ${first}` : '';
    // Any unique index starts the update. If the row has another key, the subquery raises an error.
    const isSameKey = keys.map(key => `${key} <=> values(${key})`).join(' and ');
    const assignments = [`${first} = if(${isSameKey}, ${first}, (select 1 union select 2))`];
    for (const column of existingRows === 'skip' ? [] : this.#writable) {
      const name = quote(column.name);
      if (!column.isSerial && !keys.includes(name)) assignments.push(`${name} = values(${name})`);
    }
    return `on duplicate key update ${assignments.join()}`;
  }
}

/** @param isBytes the value is the base64 of bytes @throws RangeError */
function sqlValue(
  { name, type, isInteger, isJson }: MysqlColumn,
  value: unknown,
  isBytes = false,
): string {
  if (value === null) return 'null';
  if (isJson) return literal(JSON.stringify(value));
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  const refuse = (what: string): never => {
    throw new RangeError(
      `${JSON.stringify(text.slice(0, 64))} is not ${what}, for the column ${JSON.stringify(name)}`,
    );
  };
  if (isInteger || /^(decimal|double|float|bit)/.test(type)) {
    if (typeof value === 'boolean') return text;
    const number = text.trim();
    if (!/^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(number)) refuse('a number');
    // The server would round a fraction.
    if (isInteger && !Number.isInteger(Number(number))) refuse('a whole number');
    return number;
  }
  if (!text.isWellFormed()) refuse('valid Unicode');
  if (isBytes && /blob|binary/.test(type)) return literal(Buffer.from(text, 'base64'));
  return literal(/^(datetime|timestamp)/.test(type) ? inUtc(text) : text);
}

/** The session's zone is UTC, and the server reads no "Z" and not every offset. */
function inUtc(text: string): string {
  const [, day, time, fraction = '', hours, minutes = '00'] = zonedTime.exec(text) ?? [];
  if (day === undefined) return text;
  if (hours === undefined) return `${day} ${time}${fraction.slice(0, 7)}`;
  const date = new Date(`${day}T${time}${hours}:${minutes}`);
  return Number.isNaN(date.getTime())
    ? text
    : date.toISOString().slice(0, 19) + fraction.slice(0, 7);
}
