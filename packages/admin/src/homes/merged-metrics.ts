/** Combines the metrics of several homes, so that nothing is counted twice. */
import {
  type Buckets,
  type LabelledValue,
  labelText,
  type Measurement,
  type MetricValues,
} from '../metrics/metric.ts';

export interface HomeMetrics {
  readonly home: number;
  /** Null outside a cluster, where all homes share one process. */
  readonly node: string | null;
  readonly thread: number;
  readonly measurements: readonly Measurement[];
}

/** Metrics that all homes of a process share: the process itself, its listeners and its node. */
const ofProcess =
  /^(process_|godwit_(info$|cluster_|certificate_|accept_errors|handshakes_|door_|thread_))/;
const ofThread = /^(nodejs_|godwit_(event_loop|gc)_)/;
/** Gauges whose sum means nothing. The worst value stands for all homes. */
const highest = /^godwit_(info|load_level|storage_sync_\w+_seconds)$/;
const lowest = /^(process_uptime_seconds|godwit_peer_up|godwit_certificate_expiry_\w+)$/;

/** Adds the label `home`. Metrics of a process appear once without it, those of a thread once. */
export function labelledMetrics(homes: readonly HomeMetrics[]): Measurement[] {
  return homes.flatMap(({ home, node, thread, measurements }, at) => {
    const neighbours = homes.slice(0, at).filter(other => other.node === node);
    const sharesThread = neighbours.some(other => other.thread === thread);
    return measurements.flatMap(one => {
      if (ofProcess.test(one.info.name)) return neighbours.length > 0 ? [] : one;
      if (sharesThread && ofThread.test(one.info.name)) return [];
      return { ...one, labels: { home: String(home) } };
    });
  });
}

/** One value for all homes in each series. */
export function summedMetrics(homes: readonly HomeMetrics[]): Measurement[] {
  const byName = Map.groupBy(labelledMetrics(homes), one => one.info.name);
  return Array.from(byName, ([name, group]) => ({
    info: group[0].info,
    values: group.map(one => one.values).reduce((a, b) => combined(name, a, b)),
  }));
}

function combined(name: string, a: MetricValues, b: MetricValues): MetricValues {
  if ('bounds' in a) {
    const { counts, count, sum } = b as Buckets;
    return {
      bounds: a.bounds,
      counts: a.counts.map((own, at) => own + counts[at]),
      count: a.count + count,
      sum: a.sum + sum,
    };
  }
  const series = Map.groupBy([...a, ...(b as readonly LabelledValue[])], one =>
    labelText(one.labels),
  );
  return Array.from(series.values(), ([first, second]) => {
    if (second === undefined) return first;
    if (highest.test(name)) return first.value > second.value ? first : second;
    if (lowest.test(name)) return first.value < second.value ? first : second;
    return { ...first, value: first.value + second.value };
  });
}
