/** Words the worst alarm for the one status line that a process has, as in `systemctl status`. */

interface Alarm {
  readonly severity: string;
  readonly message: string;
}

/** The numbers in an alarm change each second, so the line changes at most once in this time. */
const steadyMs = 5000;

export class WorstAlarm {
  /** Gets the new line, or undefined when the last alarm has ended. */
  onChange: ((line: string | undefined) => void) | null = null;
  #line: string | undefined;
  #steadyUntilMs = 0;

  /** Takes the current alarms. Call it each second, with the monotonic time. */
  update(alarms: readonly Alarm[], nowMs: number): void {
    if (this.onChange === null || nowMs < this.#steadyUntilMs) return;
    const worst = alarms.find(({ severity }) => severity === 'critical') ?? alarms.at(0);
    const more = alarms.length > 1 ? ` (one of ${alarms.length} alarms)` : '';
    const line = worst && `${worst.severity}${more}: ${worst.message}`;
    if (line === this.#line) return;
    this.#line = line;
    this.#steadyUntilMs = nowMs + steadyMs;
    this.onChange(line);
  }
}

/** The worst alarm of this process. */
export const worstAlarm: WorstAlarm = new WorstAlarm();
