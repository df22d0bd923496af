/** Checks a date, because `Date.parse` turns 30 February into a day in March. */

/** Whether the calendar has this day. @param day as `YYYY-MM-DD` */
export function isCalendarDay(day: string): boolean {
  return new Date(day).getUTCDate() === Number(day.slice(-2));
}
