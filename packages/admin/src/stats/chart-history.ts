/** Keeps the charts of the last hour, day and week in memory: 1,752 steps, each with its alarms. */
import type { Alarm } from '../alarms/alarm.ts';
import { pastText } from '../alarms/past-text.ts';
import { chartSeries, type SeriesName, seriesNames } from './chart-series.ts';
import type { Sample } from './sampler.ts';

/** A mean would hide a short spike of these series, so a step has their highest value. */
const peaks: readonly SeriesName[] = ['dropped', 'delivery99', 'storage99', 'loop99'];
const alarmsPerStepMax = 4;
const textLengthMax = 160;

interface Step {
  readonly atMs: number;
  /** One value for each of `seriesNames`; null if nothing was measured. */
  readonly values: (number | null)[];
  severity: Alarm['severity'] | null;
  alarms: readonly string[];
}

class Period {
  readonly stepMs: number;
  readonly #lengthMs: number;
  /** The period's steps, oldest first. A time without samples has no step. */
  steps: Step[] = [];
  /** For each series, the number of values in the last step. */
  #counts: number[] = [];

  constructor(stepSeconds: number, seconds: number) {
    this.stepMs = 1000 * stepSeconds;
    this.#lengthMs = 1000 * seconds;
  }

  add(sample: Sample, severity: Step['severity'], alarms: readonly string[]): void {
    const step = this.#stepAt(sample.atMs - (sample.atMs % this.stepMs));
    for (const [at, name] of seriesNames.entries()) {
      const value = chartSeries[name](sample) ?? null;
      if (value === null) continue;
      const before = step.values[at] ?? 0;
      this.#counts[at] += 1;
      step.values[at] = peaks.includes(name)
        ? Math.max(before, value)
        : before + (value - before) / this.#counts[at];
    }
    if (severity === null) return;
    if (step.severity !== 'critical') step.severity = severity;
    const all = severity === 'critical' ? [...alarms, ...step.alarms] : [...step.alarms, ...alarms];
    step.alarms = [...new Set(all)].slice(0, alarmsPerStepMax);
  }

  #stepAt(atMs: number): Step {
    if (this.steps.at(-1)?.atMs !== atMs) {
      // After the clock was set back, some steps lie in the future.
      this.steps = this.steps.filter(one => one.atMs < atMs && one.atMs > atMs - this.#lengthMs);
      this.steps.push({ atMs, values: seriesNames.map(() => null), severity: null, alarms: [] });
      this.#counts = seriesNames.map(() => 0);
    }
    return this.steps.at(-1)!;
  }
}

export class ChartHistory {
  readonly #periods = {
    hour: new Period(10, 3600),
    day: new Period(120, 86_400),
    week: new Period(900, 604_800),
  };

  add(sample: Sample, alarms: readonly Alarm[]): void {
    const { critical = [], warning = [] } = Object.groupBy(alarms, one => one.severity);
    const worst = [...critical, ...warning].slice(0, alarmsPerStepMax);
    const texts = worst.map(one => pastText(one).slice(0, textLengthMax));
    for (const period of Object.values(this.#periods))
      period.add(sample, worst[0]?.severity ?? null, texts);
  }

  /** The response of `GET /stats/history`. */
  read(period: 'hour' | 'day' | 'week') {
    const { stepMs, steps } = this.#periods[period];
    const rounded = (value: number | null): number | null => value && Number(value.toFixed(3));
    return {
      stepMs,
      series: seriesNames,
      items: steps.map(step => ({ ...step, values: step.values.map(rounded) })),
    };
  }
}
