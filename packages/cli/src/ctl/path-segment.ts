/** Puts names into the paths of the HTTP API. */

/** A name as a part of a path. URLs drop `.` and `..`, so the API takes them after an `@`. */
export function pathSegment(name: string): string {
  return name === '.' || name === '..' ? `@${name}` : encodeURIComponent(name);
}
