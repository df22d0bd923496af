/** Words the result of a tenant's removal for `ctl` and the dashboard. */

/** Each count with its name in words, such as `retained messages: 3`. */
export function tenantCountTexts(counts: Readonly<Record<string, number>>): string[] {
  return Object.entries(counts).map(
    ([name, count]) =>
      `${name.replace(/[A-Z]/g, ' $&').toLowerCase()}: ${count.toLocaleString('en')}`,
  );
}

export const tenantLeftText =
  'A part of the tenant is left, or has come back. Keep its clients out with the client limit connectionsMax=0, stop whatever publishes to its topics, and remove it again.';
