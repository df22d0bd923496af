import { match } from 'node:assert/strict';
import { test } from 'node:test';
import { explainCause } from './advice.ts';

test('an address that a certificate also has as a host name is listed once', () => {
  const cert = { subjectaltname: 'DNS:localhost, IP Address:127.0.0.1, DNS:127.0.0.1' };
  const text = explainCause({ code: 'ERR_TLS_CERT_ALTNAME_INVALID', cert });
  match(text!, /\(localhost, 127\.0\.0\.1\)/);
});
