/**
 * The layout of a Sparkplug B payload (Sparkplug 3.0, chapter 6). Values stay as they were sent,
 * because only the birth may know their types. Metadata, parameters and all properties except
 * `Quality` are skipped.
 */
import { SparkplugError, type Whole, WireReader } from './wire-reader.ts';

const payloadBytesMax = 1024 * 1024;
/** Upper bound on the metrics of one message, with the members of templates. */
const metricsMax = 20_000;
const templateDepthMax = 8;

export interface SentDataSet {
  readonly columns: string[];
  readonly types: number[];
  readonly rows: SentValue[][];
}

export interface SentTemplate {
  readonly members: SentMetric[];
  isDefinition: boolean;
}

/** A value, and the field that carried it. */
export type SentValue =
  | { readonly field: 'none' }
  | { readonly field: 'integer'; readonly value: Whole }
  | { readonly field: 'float' | 'double'; readonly value: number }
  | { readonly field: 'boolean'; readonly value: boolean }
  | { readonly field: 'string'; readonly value: string }
  | { readonly field: 'bytes'; readonly value: Uint8Array }
  | { readonly field: 'data set'; readonly value: SentDataSet }
  | { readonly field: 'template'; readonly value: SentTemplate };

export interface SentMetric {
  /** Empty if the metric has only an alias. */
  name: string;
  alias: Whole | null;
  timeMs: number | null;
  /** The number of the data type; 0 if it was left out. */
  type: number;
  isHistorical: boolean;
  /** The property `Quality`; null if it was left out. */
  quality: number | null;
  sent: SentValue;
}

export interface SparkplugPayload {
  timeMs: number | null;
  seq: number | null;
  readonly metrics: SentMetric[];
}

const noBytes = new Uint8Array();
const none: SentValue = { field: 'none' };
/** Wire types. A tag is the field's number times 8, plus its wire type. */
const [varint, fixed64, delimited, fixed32] = [0, 1, 2, 5];
const metricFields = [1, 2, 3, 4, 5, 7, 10, 11, 12, 13, 14, 15, 16, 17, 18];

/** Unpacks gzip or zlib data. It throws if the data is damaged or has more than `bytesMax` bytes. */
export type Inflate = (packed: Uint8Array, bytesMax: number) => Uint8Array;

/**
 * The result refers to `bytes`.
 * @param inflate without it, a compressed payload is refused
 * @throws SparkplugError
 */
export function readPayload(bytes: Uint8Array, inflate?: Inflate): SparkplugPayload {
  if (bytes.length > payloadBytesMax) {
    throw new SparkplugError(`the payload has ${bytes.length} bytes; at most 1 MiB is decoded`);
  }
  const reader = new PayloadReader(bytes);
  const outer = reader.payload();
  if (!reader.isCompressed) return outer;
  if (inflate === undefined) throw new SparkplugError('the payload is compressed');
  let unpacked: Uint8Array;
  try {
    unpacked = inflate(reader.body, payloadBytesMax);
  } catch (error) {
    const why = error instanceof RangeError ? 'it has more than 1 MiB' : (error as Error).message;
    throw new SparkplugError(`the compressed payload cannot be unpacked: ${why}`);
  }
  const { timeMs, seq, metrics } = readPayload(unpacked);
  return { timeMs: timeMs ?? outer.timeMs, seq: seq ?? outer.seq, metrics };
}

class PayloadReader extends WireReader {
  /** `body` is another payload, compressed. Eclipse Tahu does this; it is no part of the standard. */
  isCompressed = false;
  body: Uint8Array = noBytes;
  #metrics = 0;

  payload(): SparkplugPayload {
    const payload: SparkplugPayload = { timeMs: null, seq: null, metrics: [] };
    while (this.hasMore) {
      const tag = this.tag();
      if (tag === 1 * 8 + varint) payload.timeMs = Number(this.varint());
      else if (tag === 2 * 8 + delimited) payload.metrics.push(this.#metric(0));
      else if (tag === 3 * 8 + varint) payload.seq = Number(this.varint());
      else if (tag === 4 * 8 + delimited) this.isCompressed = this.text() === 'SPBV1.0_COMPRESSED';
      else if (tag === 5 * 8 + delimited) this.body = this.bytes();
      else this.skip(tag, [1, 2, 3, 4]);
    }
    return payload;
  }

  /** @param depth the number of templates around the metric */
  #metric(depth: number): SentMetric {
    this.#metrics += 1;
    if (this.#metrics > metricsMax) {
      throw new SparkplugError(`the payload has more than ${metricsMax} metrics`);
    }
    const metric: SentMetric = {
      name: '',
      alias: null,
      timeMs: null,
      type: 0,
      isHistorical: false,
      quality: null,
      sent: none,
    };
    let isNull = false;
    const end = this.enter();
    while (this.hasMore) {
      const tag = this.tag();
      if (tag === 1 * 8 + delimited) metric.name = this.text();
      else if (tag === 2 * 8 + varint) metric.alias = this.varint();
      else if (tag === 3 * 8 + varint) metric.timeMs = Number(this.varint());
      else if (tag === 4 * 8 + varint) metric.type = Number(this.varint());
      else if (tag === 5 * 8 + varint) metric.isHistorical = this.varint() !== 0;
      else if (tag === 7 * 8 + varint) isNull = this.varint() !== 0;
      else if (tag === 9 * 8 + delimited) metric.quality = this.#quality();
      else {
        const sent = this.#scalar(tag - 9 * 8) ?? this.#compound(tag, depth);
        if (sent === null) this.skip(tag, metricFields);
        else metric.sent = sent;
      }
    }
    this.leave(end);
    if (isNull) metric.sent = none;
    return metric;
  }

  /** Finds `Quality` in a property set, which is a list of names and a list of values. */
  #quality(): number | null {
    const names: string[] = [];
    const values: (number | null)[] = [];
    this.#fields(tag => {
      if (tag === 1 * 8 + delimited) names.push(this.text());
      else if (tag === 2 * 8 + delimited) values.push(this.#int32Property());
      else this.skip(tag, [1, 2]);
    });
    return values[names.indexOf('Quality')] ?? null;
  }

  /** Null for a property whose value is not in the field for 32-bit integers. */
  #int32Property(): number | null {
    let value: number | null = null;
    this.#fields(tag => {
      if (tag === 3 * 8 + varint) value = Number(BigInt.asIntN(32, BigInt(this.varint())));
      else this.skip(tag, [3]);
    });
    return value;
  }

  /** The six scalar fields have the numbers 1 to 6 in a data set, and 10 to 15 in a metric. */
  #scalar(tag: number): SentValue | null {
    if (tag === 1 * 8 + varint || tag === 2 * 8 + varint)
      return { field: 'integer', value: this.varint() };
    if (tag === 3 * 8 + fixed32) return { field: 'float', value: this.float() };
    if (tag === 4 * 8 + fixed64) return { field: 'double', value: this.double() };
    if (tag === 5 * 8 + varint) return { field: 'boolean', value: this.varint() !== 0 };
    if (tag === 6 * 8 + delimited) return { field: 'string', value: this.text() };
    return null;
  }

  #compound(tag: number, depth: number): SentValue | null {
    if (tag === 16 * 8 + delimited) return { field: 'bytes', value: this.bytes() };
    if (tag === 17 * 8 + delimited) return { field: 'data set', value: this.#dataSet() };
    if (tag === 18 * 8 + delimited) return { field: 'template', value: this.#template(depth + 1) };
    return null;
  }

  #template(depth: number): SentTemplate {
    if (depth > templateDepthMax) {
      throw new SparkplugError(`templates are nested more than ${templateDepthMax} deep`);
    }
    const template: SentTemplate = { members: [], isDefinition: false };
    this.#fields(tag => {
      if (tag === 2 * 8 + delimited) template.members.push(this.#metric(depth));
      else if (tag === 5 * 8 + varint) template.isDefinition = this.varint() !== 0;
      else this.skip(tag, [2, 5]);
    });
    return template;
  }

  #dataSet(): SentDataSet {
    const set: SentDataSet = { columns: [], types: [], rows: [] };
    this.#fields(tag => {
      if (tag === 2 * 8 + delimited) set.columns.push(this.text());
      else if (tag === 3 * 8 + varint) set.types.push(Number(this.varint()));
      // An encoder may pack repeated numbers into one field.
      else if (tag === 3 * 8 + delimited) this.#fields(type => set.types.push(type));
      else if (tag === 4 * 8 + delimited) set.rows.push(this.#row());
      else this.skip(tag, [2, 3, 4]);
    });
    return set;
  }

  #row(): SentValue[] {
    const row: SentValue[] = [];
    this.#fields(tag => {
      if (tag === 1 * 8 + delimited) row.push(this.#cell());
      else this.skip(tag, [1]);
    });
    return row;
  }

  #cell(): SentValue {
    let cell = none;
    this.#fields(tag => {
      const sent = this.#scalar(tag);
      if (sent === null) this.skip(tag, [1, 2, 3, 4, 5, 6]);
      else cell = sent;
    });
    return cell;
  }

  /** Calls `read` with each tag of an embedded message. */
  #fields(read: (tag: number) => void): void {
    const end = this.enter();
    while (this.hasMore) read(this.tag());
    this.leave(end);
  }
}
