/** The broker's charts of an hour, a day or a week, in the form that a chart draws. */
import type { ApiAnswer } from '@godwit/admin/internal';

/** A time with alarms, in seconds of wall time. */
export interface Mark {
  readonly from: number;
  to: number;
  readonly isCritical: boolean;
  readonly text: string;
}

export class LongHistory {
  /** Wall time in seconds. */
  times: readonly number[] = [];
  /** The times with alarms. The array changes in place, because a drawn chart refers to it. */
  readonly marks: Mark[] = [];
  #series = new Map<string, readonly (number | null)[]>();

  readonly series = (name: string): readonly (number | null)[] => this.#series.get(name) ?? [];

  set({ stepMs, series, items }: ApiAnswer<'get /stats/history'>): void {
    // A step without values interrupts the line where the broker has no samples.
    const steps = items.flatMap((step, at) =>
      at > 0 && step.atMs - items[at - 1].atMs > stepMs
        ? [{ ...step, atMs: step.atMs - stepMs, values: [] }, step]
        : [step],
    );
    this.times = steps.map(({ atMs }) => atMs / 1000);
    this.#series = new Map(
      series.map((name, at) => [name, steps.map(({ values }) => values[at] ?? null)]),
    );
    this.marks.length = 0;
    for (const { atMs, severity, alarms } of items.filter(one => one.severity !== null)) {
      const mark = {
        from: atMs / 1000,
        to: (atMs + stepMs) / 1000,
        isCritical: severity === 'critical',
        text: alarms.join('; '),
      };
      const last = this.marks.at(-1);
      if (last?.to === mark.from && last.text === mark.text && last.isCritical === mark.isCritical)
        last.to = mark.to;
      else this.marks.push(mark);
    }
  }
}
