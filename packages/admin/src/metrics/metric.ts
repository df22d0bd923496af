/** Metric descriptions and their Prometheus text format. */
import { Histogram } from '@godwit/broker';

export interface MetricInfo {
  /** Ends with the unit, or with `_total` for a counter. */
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
}

export function info(name: string, type: MetricInfo['type'], help: string): MetricInfo {
  return { name, type, help };
}

/** For example `{ reason: 'expired' }`. Empty for a metric with a single value. */
export type Labels = Readonly<Record<string, string>>;

export interface LabelledValue {
  readonly labels: Labels;
  readonly value: number;
}

export type MetricValues = readonly LabelledValue[] | Histogram;

/** A metric with its current values. */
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

/** Formats labels as `{reason="expired"}`, or as an empty string if there are none. */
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
