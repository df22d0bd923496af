/** Decodes messages for people, with names from the births and certificates that it was given. */
import { MetricNames, type NamedMetric } from './metric-names.ts';
import { type Inflate, readPayload } from './payload.ts';
import { birthTopic, parseSparkplugTopic } from './topic.ts';
import { dateOf, type MetricValue } from './values.ts';
import { SparkplugError } from './wire-reader.ts';

export interface ViewedMessage {
  readonly time: Date | null;
  readonly seq: number | null;
  /** A metric that no known birth defines has a name such as `alias 7`, or the type `Unknown`. */
  readonly metrics: readonly NamedMetric[];
}

interface Birth {
  readonly names: MetricNames;
  readonly timeMs: number;
  readonly bytes: number;
}

/** Upper bound on the size of the remembered births. The oldest are forgotten first. */
const birthBytesMax = 32 * 1024 * 1024;
/** The memory of a birth beside its metrics, and of a metric beside its name. */
const [birthOverheadBytes, metricOverheadBytes] = [512, 32];
const jsonLengthMax = 16 * 1024 * 1024;
const noNames = new MetricNames([]);

export class SparkplugViewer {
  /** By the topic of the birth. */
  readonly #births = new Map<string, Birth>();
  readonly #inflate: Inflate | undefined;
  #bytes = 0;

  /** @param inflate without it, compressed payloads are refused */
  constructor(inflate?: Inflate) {
    this.#inflate = inflate;
  }

  /** Remembers a birth or a certificate, and ignores any other message. */
  learn(topic: string, payload: Uint8Array): void {
    const place = parseSparkplugTopic(topic);
    if (!place?.kind.endsWith('BIRTH')) return;
    const key = birthTopic(place);
    this.#forget(key);
    try {
      const { timeMs, metrics } = readPayload(payload, this.#inflate);
      const names = MetricNames.ofBirth(metrics);
      let bytes = birthOverheadBytes + key.length;
      for (const [name] of names.definitions) bytes += metricOverheadBytes + name.length;
      this.#births.set(key, { names, timeMs: timeMs ?? 0, bytes });
      this.#bytes += bytes;
    } catch (error) {
      if (!(error instanceof SparkplugError)) throw error;
    }
    for (const oldest of this.#births.keys()) {
      if (this.#bytes <= birthBytesMax) break;
      this.#forget(oldest);
    }
  }

  /** Null for an empty payload, or a topic that carries no Sparkplug B. @throws SparkplugError */
  view(topic: string, payload: Uint8Array): ViewedMessage | null {
    const place = parseSparkplugTopic(topic);
    if (place === null || payload.length === 0) return null;
    const { timeMs, seq, metrics } = readPayload(payload, this.#inflate);
    const birth = place.kind.endsWith('BIRTH') ? undefined : this.#births.get(birthTopic(place));
    // A birth after the message may have given its aliases to other metrics.
    const names = birth && birth.timeMs <= (timeMs ?? Infinity) ? birth.names : noNames;
    return {
      time: timeMs === null ? null : dateOf(timeMs),
      seq,
      metrics: names.read(metrics, true),
    };
  }

  #forget(key: string): void {
    this.#bytes -= this.#births.get(key)?.bytes ?? 0;
    this.#births.delete(key);
  }
}

/** JSON in which whole numbers keep all their digits. @throws SparkplugError above 16 MiB */
export function valueJson(value: MetricValue): string {
  if (typeof value === 'bigint') return `${value}`;
  const isList = Array.isArray(value);
  if (!isList && !(value instanceof Map)) return JSON.stringify(value);
  let text = '';
  for (const [name, item] of value.entries()) {
    text += `${text && ','}${isList ? '' : `${JSON.stringify(name)}:`}${valueJson(item)}`;
    if (text.length > jsonLengthMax) throw new SparkplugError('the values have more than 16 MiB');
  }
  return isList ? `[${text}]` : `{${text}}`;
}
