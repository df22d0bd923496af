/**
 * A reader's messages bear the calendar's time, which can jump. This list tells for each message
 * how far steady time was ahead of the calendar when it arrived, and so how old it really is.
 */
import type { ClockLead } from '../format/progress-mark.ts';

/** Upper bound on the remembered jumps. Beyond it, the smallest jump is forgotten. */
const leadsMax = 64;

export class ClockLeads {
  /** In the order of their first numbers. Never empty; the first one also covers earlier messages. */
  readonly all: ClockLead[];

  constructor(all: readonly ClockLead[]) {
    this.all = [...all];
  }

  /** The lead at the arrival of a message. */
  of(number: number): number {
    return (this.all.findLast(([first]) => first <= number) ?? this.all[0])[1];
  }

  /**
   * Notes the lead of a new message.
   * @param doneUpTo messages up to this number are deleted
   * @returns whether the list has changed
   */
  note(number: number, leadMs: number, doneUpTo: number): boolean {
    const { all } = this;
    const [first, latest] = all.at(-1)!;
    if (latest === leadMs && first <= number) return false;
    // A crash may have lost the messages that an entry of the list was made for.
    while (all.length > 0 && all.at(-1)![0] >= number) all.pop();
    if (all.at(-1)?.[1] !== leadMs) all.push([number, leadMs]);
    while (all.length > 1 && all[1][0] <= doneUpTo + 1) all.shift();
    if (all.length > leadsMax) {
      const jumps = all.slice(1, -1).map(([, lead], i) => Math.abs(lead - all[i][1]));
      all.splice(1 + jumps.indexOf(Math.min(...jumps)), 1);
    }
    return true;
  }

  /** Divides the numbers from `first` to `last` into ranges in which the calendar did not jump. */
  ranges(first: number, last: number): [first: number, last: number][] {
    const starts = [
      first,
      ...this.all.map(([start]) => start).filter(start => start > first && start <= last),
    ];
    return first > last ? [] : starts.map((start, i) => [start, (starts[i + 1] ?? last + 1) - 1]);
  }
}
