/**
 * `import '@godwit/client/explain'` turns errors into sentences with named reason codes, and
 * validates option values. Node's entry always imports it; a page may during development.
 */

import './sentences.ts';
import { checkClose, checkSettings } from './options/check-settings.ts';
import { checks } from './options/settings.ts';
import { counterparts, knownNames } from './unknown-names.ts';

// Pages rarely or never use these options, so they do not load the names.
Object.assign(counterparts, {
  queueQoSZero: 'queue.qos0Offline',
  outgoingStore: 'session.store',
  socksProxy: 'proxy',
  wsOptions: 'headers',
});
knownNames.client = [...knownNames.client, 'localAddress'];
knownNames.tls =
  'ca cert key passphrase serverName rejectUnauthorized checkName ciphers minVersion alpnProtocols'.split(
    ' ',
  );
checks.of = checkSettings;
checks.close = checkClose;
