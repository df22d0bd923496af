/** Writes Sparkplug B payloads for tests and benchmarks. */

/** Field numbers with values: whole numbers are varints, and an array is an embedded message. */
export type Fields = readonly (readonly [field: number, value: FieldValue | undefined])[];
type FieldValue = number | bigint | boolean | string | Uint8Array | Fields | Fraction;
type Fraction = { readonly float: number } | { readonly double: number };

export interface TestMetric {
  readonly name?: string;
  readonly alias?: number | bigint;
  readonly timeMs?: number;
  /** The number of the data type, such as 3 for Int32. */
  readonly type?: number;
  readonly isHistorical?: boolean;
  /** Its kind chooses the field. A list has the members of a template. */
  readonly value?: Exclude<FieldValue, Fields> | readonly TestMetric[] | null;
  /** Further fields of the metric. */
  readonly more?: Fields;
}

/** Encodes any Protocol Buffers message. */
export function protobufBytes(fields: Fields): Uint8Array {
  const parts: Uint8Array[] = [];
  for (const [field, value] of fields) {
    if (value === undefined) continue;
    if (typeof value === 'string' || value instanceof Uint8Array || Array.isArray(value)) {
      const bytes = Array.isArray(value) ? protobufBytes(value) : Buffer.from(value as string);
      parts.push(varint(field * 8 + 2), varint(bytes.length), bytes);
    } else if (typeof value !== 'object') parts.push(varint(field * 8), varint(value));
    else if ('float' in value) {
      parts.push(varint(field * 8 + 5), new Uint8Array(Float32Array.of(value.float).buffer));
    } else if ('double' in value) {
      parts.push(varint(field * 8 + 1), new Uint8Array(Float64Array.of(value.double).buffer));
    }
  }
  return Buffer.concat(parts);
}

export function sparkplugBytes(
  metrics: readonly TestMetric[],
  { timeMs, seq }: { readonly timeMs?: number; readonly seq?: number } = {},
): Uint8Array {
  return protobufBytes([[1, timeMs], ...listOf(metrics), [3, seq]]);
}

function listOf(metrics: readonly TestMetric[]): Fields {
  return metrics.map(({ name, alias, timeMs, type, isHistorical, value, more = [] }) => [
    2,
    [[1, name], [2, alias], [3, timeMs], [4, type], [5, isHistorical], valueField(value), ...more],
  ]);
}

function valueField(value: TestMetric['value']): Fields[number] {
  if (value === null) return [7, true];
  if (typeof value === 'bigint') return [11, value];
  if (typeof value === 'boolean') return [14, value];
  if (typeof value === 'string') return [15, value];
  if (typeof value !== 'object') return [10, value];
  if (value instanceof Uint8Array) return [16, value];
  if ('float' in value) return [12, value];
  return 'double' in value ? [13, value] : [18, listOf(value)];
}

function varint(value: number | bigint | boolean): Uint8Array {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, BigInt(value));
  for (; rest >= 128n; rest >>= 7n) bytes.push(Number(rest & 127n) | 128);
  return Uint8Array.of(...bytes, Number(rest));
}
