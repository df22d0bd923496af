/** The right credentials do not let in a stored user whose record forbids the login. */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientInfo } from '@godwit/broker';
import { VirtualClock } from '@godwit/testkit';
import {
  issuedCertificateMark,
  issuedCertificateRefusal,
} from '../certificate/issued-certificate.ts';
import { Gate } from '../chain/gate.ts';
import { login } from '../testing/requests.ts';
import { fastHash } from './generate-password.ts';
import { PasswordAuthenticator } from './password-authenticator.ts';
import { UserStore } from './user-store.ts';

async function withAda() {
  const gate = new Gate({ runningMax: 1, waitingMax: 9 });
  const store = new UserStore(gate, new VirtualClock());
  await store.open({ async put() {}, async *load() {} });
  await store.put('ada', { hash: fastHash('engine') });
  const users = new PasswordAuthenticator(store, gate);
  return { store, signIn: () => users.authenticate(login('ada', 'engine')) };
}

for (const [title, change, verdict, holds] of [
  ['is disabled', { disabled: true }, 'deny', false],
  ['is bound to another client id', { clientId: 'other' }, 'deny', false],
  ['is bound to its own client id', { clientId: 'c' }, 'allow', true],
  ['gets another password', { hash: fastHash('other') }, 'deny', false],
  ['gets other attributes', { attributes: { site: 'north' } }, 'allow', false],
] as const) {
  test(`a user who ${title}: the old login ${holds ? 'holds' : 'ends'}, and a new one gets "${verdict}"`, async () => {
    const { store, signIn } = await withAda();
    const before = await signIn();
    ok(before.verdict === 'allow');
    await store.put('ada', change);
    deepEqual([before.stillHolds!(), (await signIn()).verdict], [holds, verdict]);
    equal(before.revision!() === null, 'disabled' in change);
  });
}

test('an issued certificate is refused if its user does not list it, or the users are not loaded', async () => {
  for (const store of [(await withAda()).store, null]) {
    const areRefused = [[issuedCertificateMark], []].map(subjectAltNames => {
      const peerCertificate = { commonName: 'ada', fingerprint256: 'AB', subjectAltNames };
      return issuedCertificateRefusal({ peerCertificate } as unknown as ClientInfo, store) !== null;
    });
    deepEqual(areRefused, [true, false]);
  }
});
