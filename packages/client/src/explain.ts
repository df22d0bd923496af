/**
 * Errors in whole sentences, with the names of reason codes, and the options of every client
 * checked. Import it for its effect: Node's entry does, and so may a page while it is developed.
 * `import '@godwit/client/explain';`
 */

import { reasonCodeName } from '@godwit/protocol/client';
import { checkClose, checkSettings } from './check-settings.ts';
import { type ErrorCode, wording } from './errors.ts';
import { checks } from './settings.ts';
import { warnOfUnknownNames } from './unknown-names.ts';

/** By code; `$` is the detail, `%` the reason. */
const sentences: Readonly<Record<ErrorCode, string>> = {
  'connect-failed': 'cannot connect to $',
  'connect-refused': 'the server refused the connection: %',
  'connection-lost': 'the connection broke off',
  'server-disconnected': 'the server disconnected: %',
  'keep-alive-timeout': 'no answer to PINGREQ',
  'protocol-error': 'the server broke the protocol: $',
  'authentication-failed': '$',
  'internal-error': 'the client failed to handle a packet',
  closed: 'the client was closed',
  aborted: 'the call was aborted',
  timeout: 'not done within $ ms',
  'not-supported': 'not supported: $',
  'packet-too-large': 'the packet is larger than the server accepts',
  'queue-full': 'there is no room',
  offline: 'there is no connection',
  dropped: 'a newer message took its place in the queue',
  'store-failed': "the session's store failed: $",
  expired: 'the message expired before it could be sent',
  'publish-refused': 'the server refused the message: %',
  'no-responder': 'nobody subscribes to $',
  'request-failed': '$',
  'subscribe-refused': 'the server refused $: %',
};

checks.names = warnOfUnknownNames;
checks.of = checkSettings;
checks.close = checkClose;

wording.of = (code, detail, reasonCode) => {
  const reason = reasonCode === undefined ? '' : `: ${reasonText(reasonCode)}`;
  const sentence = sentences[code].replace(': %', reason).replace('$', () => String(detail));
  const isComplete = detail === undefined || sentences[code].includes('$');
  return isComplete ? sentence : `${sentence}: ${detail}`;
};

function reasonText(reasonCode: number): string {
  const hex = reasonCode.toString(16).toUpperCase().padStart(2, '0');
  // 'QoS' stays as it is
  const name = reasonCodeName(reasonCode).replace(/\b[A-Z][a-z]*\b/g, word => word.toLowerCase());
  return `0x${hex}, ${name}`;
}
