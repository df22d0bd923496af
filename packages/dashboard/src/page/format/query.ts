/** Builds URL query strings. */

/** Query parameters. Undefined, false and '' are omitted; null gives an empty parameter. */
export type Query = Readonly<Record<string, string | number | boolean | null | undefined>>;

/** The query string with its `?`, or '' without parameters. */
export function queryText(query: Query): string {
  const given = Object.entries(query).flatMap(([name, value = '']) =>
    value === '' || value === false ? [] : [[name, String(value ?? '')]],
  );
  return given.length === 0 ? '' : `?${new URLSearchParams(given)}`;
}
