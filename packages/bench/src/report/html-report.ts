/** A report as one HTML page that needs nothing else: the text, and charts over time. */
import type { LatencySummary } from '../measure/latency-histogram.ts';
import type { Sample } from '../measure/sample.ts';
import { formatBytes, formatCount, formatDuration } from './quantities.ts';
import type { Report } from './report.ts';
import { type ChartLine, type ChartOptions, escapeHtml, svgChart } from './svg-chart.ts';
import { type ReportRow, rowsOf, titleOf } from './text-report.ts';

const style = `
:root { color-scheme: light dark; --text: #1d2429; --soft: #66727a; --line: #dfe4e7; --panel: #f4f6f7;
  --a: #1565c0; --b: #2e7d32; --c: #d84315; }
@media (prefers-color-scheme: dark) {
  :root { --text: #dce3e7; --soft: #93a1a9; --line: #36414a; --panel: #1d252b;
    --a: #64b5f6; --b: #81c784; --c: #ff8a65; }
}
body { font: 15px/1.5 system-ui, sans-serif; max-width: 800px; margin: 2em auto; padding: 0 1em;
  color: var(--text); }
h1 { font-size: 1.4em; margin-bottom: 0; }
p { color: var(--soft); margin-top: 0; white-space: pre-wrap; }
table { width: 100%; background: var(--panel); padding: 0.6em 1em; border-radius: 6px; }
th { font-weight: normal; text-align: left; color: var(--soft); padding-right: 1.5em; }
td { font-variant-numeric: tabular-nums; white-space: pre-wrap; }
th, td { vertical-align: top; padding-block: 0.15em; }
svg { display: block; width: 100%; height: auto; margin: 1.6em 0; font-size: 11px; }
text { fill: var(--soft); }
.title { font-weight: 600; font-size: 1.2em; fill: var(--text); }
@media (max-width: 600px) { svg { font-size: 15px; } }
.end { text-anchor: end; }
.middle { text-anchor: middle; }
.grid line { stroke: var(--line); }
.shade { fill: var(--line); opacity: 0.5; }
polyline { fill: none; stroke-width: 1.6; stroke-linejoin: round; }
.a { stroke: var(--a); stroke-width: 1.6; }
.b { stroke: var(--b); stroke-width: 1.6; }
.c { stroke: var(--c); stroke-width: 1.6; }
`;

/** @param when the run ended, as people write it */
export function htmlReport(report: Report, when: string): string {
  const title = `godwit bench: ${titleOf(report)}`;
  const { samples } = report.result;
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>${escapeHtml(title)}</title>
<style>${style}</style>
<h1>godwit bench</h1>
<p>${escapeHtml(`${titleOf(report)}\n${when}`)}</p>
<table>
${rowsOf(report).map(rowHtml).join('\n')}
</table>
${samples.length > 1 ? charts(report, samples).join('\n') : ''}
<script type="application/json" id="report">${inScript(JSON.stringify(report))}</script>
</html>
`;
}

function rowHtml([name, text]: ReportRow): string {
  return `<tr><th scope="row">${escapeHtml(name)}</th><td>${escapeHtml(text)}</td></tr>`;
}

function charts(report: Report, samples: readonly Sample[]): string[] {
  const isTraffic = report.mode !== 'connect' && report.mode !== 'idle';
  const overTime = timeAxis(samples);
  const line = (name: string, className: string, of: (one: Sample) => number): ChartLine => ({
    ...{ name, className },
    values: samples.map(of),
  });
  const rates = [
    line(isTraffic ? 'received' : 'connected', 'b', one => one.receivedRate),
    ...(isTraffic ? [line('sent', 'a', one => one.sentRate)] : []),
  ];
  const made = [
    svgChart({
      ...{ ...overTime, lines: rates, format: formatCount },
      title: isTraffic ? 'Messages per second' : 'Connections per second',
    }),
  ];
  const latency = report.mode === 'idle' ? null : report.result.latency;
  if (latency !== null) {
    const lines = [line('p50', 'a', one => one.p50Us), line('p99', 'c', one => one.p99Us)];
    made.push(svgChart({ ...overTime, title: 'Latency', lines, format: formatDuration }));
    made.push(percentileChart(latency));
  }
  if (report.result.usage.server !== undefined) {
    const memory = [line('memory', 'b', one => one.rssBytes ?? 0)];
    const cores = [line('processors', 'a', one => one.serverCores ?? 0)];
    const title = "The server's";
    made.push(
      svgChart({ ...overTime, title: `${title} memory`, lines: memory, format: formatBytes }),
      svgChart({ ...overTime, title: `${title} processors`, lines: cores, format: formatCount }),
    );
  }
  return made;
}

function timeAxis(samples: readonly Sample[]): Pick<ChartOptions, 'places' | 'marks' | 'shaded'> {
  const places = samples.map(({ atMs }) => atMs / 1000);
  const end = places.at(-1) ?? 0;
  const step = [0.5, 1, 2, 5, 10, 30, 60, 300, 600, 3600].find(one => end / one <= 10) ?? 36_000;
  const marks = Array.from({ length: Math.floor(end / step) + 1 }, (_, i) => ({
    place: i * step,
    text: `${i * step} s`,
  }));
  const warmUp = samples.findLast(({ isMeasured }) => !isMeasured);
  if (warmUp === undefined) return { places, marks };
  return { places, marks, shaded: { to: warmUp.atMs / 1000, text: 'not measured' } };
}

/** Each step to the right has a tenth of the messages that the one before it has. */
function percentileChart({ percentiles, count }: LatencySummary): string {
  const place = (percent: number): number => -Math.log10(1 - percent / 100);
  // beyond, a single message decides
  const shown = percentiles.filter(([percent]) => (1 - percent / 100) * count >= 1);
  return svgChart({
    title: 'Latency by percentile',
    places: shown.map(([percent]) => place(percent)),
    marks: [0, 50, 90, 99, 99.9, 99.99, 99.999]
      .filter(percent => percent <= (shown.at(-1)?.[0] ?? 0))
      .map(percent => ({ place: place(percent), text: `${percent} %` })),
    lines: [{ name: 'latency', className: 'c', values: shown.map(([, us]) => us) }],
    format: formatDuration,
  });
}

/** JSON that cannot end the element it stands in. */
function inScript(json: string): string {
  return json.replaceAll('<', '\\u003c');
}
