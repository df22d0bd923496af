/** The two ends of a flow: `remote:place`, or a topic of this broker. */

export interface Endpoint {
  /** The name of the remote; null for this broker. */
  readonly remote: string | null;
  readonly place: string;
}

/** A colon after a `/` or a `{` is part of a topic; `local:` makes any text a topic. */
export function parseEndpoint(text: string): Endpoint {
  const [, name, place = text] = /^([^:/{]+):(.*)$/s.exec(text) ?? [];
  return { remote: name === undefined || name === 'local' ? null : name, place };
}
