/** A metric: what it is called, what it means, and how it is written for Prometheus. */
import { Histogram } from '@godwit/broker';

export interface MetricInfo {
  /** With its unit at the end; counters end with `_total`. */
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
}

export function info(name: string, type: MetricInfo['type'], help: string): MetricInfo {
  return { name, type, help };
}

/** As `{ reason: 'expired' }`; none for a metric that is one number. */
export type Labels = Readonly<Record<string, string>>;

export interface LabelledValue {
  readonly labels: Labels;
  readonly value: number;
}

export type MetricValues = readonly LabelledValue[] | Histogram;

/** A metric as it is now. */
export interface Measurement {
  readonly info: MetricInfo;
  readonly values: MetricValues;
}

/** One metric in the text format 0.0.4. */
export function metricText({ info: { name, type, help }, values }: Measurement): string {
  const head = `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`;
  if (values instanceof Histogram) return head + histogramText(name, values);
  return (
    head + values.map(({ labels, value }) => `${name}${labelText(labels)} ${value}\n`).join('')
  );
}

/** As `{reason="expired"}`; empty for none. */
export function labelText(labels: Labels): string {
  const pairs = Object.entries(labels).map(
    ([name, value]) => `${name}="${value.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`,
  );
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`;
}

function histogramText(name: string, { bounds, counts, count, sum }: Histogram): string {
  let below = 0;
  const lines = bounds.map((bound, at) => {
    below += counts[at];
    return `${name}_bucket{le="${bound}"} ${below}\n`;
  });
  return `${lines.join('')}${name}_bucket{le="+Inf"} ${count}\n${name}_sum ${sum}\n${name}_count ${count}\n`;
}
