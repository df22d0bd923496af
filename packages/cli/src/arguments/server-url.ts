/** `-L`: server, credentials and topic in one URL. */

import { urlCredentials } from '@godwit/runtime';
import { InvalidArgumentError } from 'commander';

export interface ServerUrl {
  /** The URL without credentials and topic. */
  readonly server: string;
  readonly username: string | undefined;
  readonly password: string | undefined;
  readonly topic: string | undefined;
}

const expected =
  'Expected mqtt://[user[:password]@]host[:port]/topic, mqtts:// likewise, ' +
  'ws://host[:port]/path or wss://.';

/**
 * Splits off the topic before parsing the URL, because `#`, `?` and `%` are ordinary characters in
 * a topic. A WebSocket URL has no topic.
 *
 * @throws InvalidArgumentError
 */
export function readUrl(text: string): ServerUrl {
  const isWebSocket = /^wss?:/.test(text);
  const pattern = isWebSocket ? /^(wss?:\/\/[^/].*)$/s : /^(mqtts?:\/\/[^/]+)(?:\/(.*))?$/s;
  const [, server = '', topic = ''] = pattern.exec(text) ?? [];
  if (!URL.canParse(server)) throw new InvalidArgumentError(expected);
  const { protocol, host, username, password, pathname, search } = new URL(server);
  return {
    server: `${protocol}//${host}${isWebSocket ? pathname + search : ''}`,
    ...urlCredentials({ username, password }, InvalidArgumentError),
    topic: topic === '' ? undefined : topic,
  };
}
