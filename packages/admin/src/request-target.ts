/** Builds the URL of a call to the API, for the dashboard and for `godwit ctl`. */

export interface RequestParts {
  readonly params?: Readonly<Record<string, string | number>> | undefined;
  readonly query?: object | undefined;
  readonly body?: unknown;
}

/**
 * @param name a route, as `get /clients/{clientId}`
 * @returns the HTTP method, and the path with its query, relative to the admin listener's root
 */
export function requestTarget(
  name: string,
  { params = {}, query = {} }: RequestParts,
): { method: string; url: string } {
  const [method, pattern] = name.split(' ');
  const path = pattern.replace(/\{(\w+)\}/g, (_, key) => pathSegment(String(params[key])));
  const search = new URLSearchParams(queryPairs(query)).toString();
  return { method: method.toUpperCase(), url: `api/v1${path}${search && `?${search}`}` };
}

/** Leaves out undefined values, and writes the keys of a table as `attr.site`. */
function queryPairs(query: object, prefix = ''): [string, string][] {
  return Object.entries(query).flatMap(([key, value]): [string, string][] => {
    if (value === undefined) return [];
    return typeof value === 'object'
      ? queryPairs(value, `${key}.`)
      : [[prefix + key, String(value)]];
  });
}

/**
 * A name as a part of a path. URLs drop `.` and `..`, and proxies decode and merge slashes, so the API
 * takes such names in base64url after `@name=`.
 */
function pathSegment(name: string): string {
  if (!/^\.\.?$|^@|[/\\]/.test(name)) return encodeURIComponent(name);
  const bytes = Array.from(new TextEncoder().encode(name), byte => String.fromCharCode(byte));
  return `@name=${btoa(bytes.join('')).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')}`;
}
