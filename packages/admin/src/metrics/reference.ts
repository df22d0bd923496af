/** Writes `docs/reference/metrics.md`: run as a program it replaces the page. */
import { writeFileSync } from 'node:fs';
import { brokerMetrics } from './broker-metrics.ts';
import { metricInfos } from './measure.ts';
import { labelText } from './metric.ts';

export const metricsPage: URL = new URL('../../../../docs/reference/metrics.md', import.meta.url);

/** Renders the reference page as Markdown. */
export function metricsReference(): string {
  const rows = metricInfos().map(({ name, type, help }) => {
    const labels = Object.values(brokerMetrics)
      .filter(one => one.name === name && one.labels !== undefined)
      .map(one => `\`${labelText(one.labels!).slice(1, -1)}\``);
    const list = labels.length === 0 ? '' : ` Labels: ${labels.join(', ')}.`;
    return `| \`${name}\` | ${type} | ${help}${list} |\n`;
  });
  return `# Metrics

<!-- Generated: npm run generate -->

The [admin listener](../operate/monitoring.md) serves these metrics at \`GET /metrics\`, in the Prometheus text format.
\`godwit_storage_*\` needs a data directory. With several [homes](../concepts/glossary.md#home) (shards, on threads or in
[a cluster](../operate/cluster-operation.md#watch-it)),
most series have the label \`home\`. The labels \`flow\`, \`stream\` and \`queue\` hold the names that you gave.

No metric has a label for each topic, because clients can invent any number of topics. To count the messages of some topics,
give their filter [a flow](../concepts/glossary.md#flow), which has metrics of its own.

| Name | Type | Meaning |
|---|---|---|
${rows.join('')}`;
}

if (import.meta.main) writeFileSync(metricsPage, metricsReference());
