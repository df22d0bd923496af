import { match } from 'node:assert/strict';
import { test } from 'node:test';
import { defaultConfig } from '../config.ts';
import { configAdvice } from './config-advice.ts';

for (const [unavailablePolicy, keys, expected] of [
  [undefined, { userDn: 'uid=%u' }, /^set auth\.unavailablePolicy.*$/],
  ['refuse', { searchBase: 'dc=example' }, /^add recheck = true to authenticators\.0 \(ldap\).*$/],
  ['close', { searchBase: 'dc=example', recheck: true }, /^$/],
  ['close', { searchBase: 'dc=example', recheck: false }, /^$/],
] as const) {
  test(`the advice for the policy ${unavailablePolicy} and ${JSON.stringify(keys)}`, () => {
    const advice = configAdvice({
      ...defaultConfig,
      auth: { ...defaultConfig.auth, unavailablePolicy },
      authenticators: [{ type: 'ldap', ...keys } as never],
    });
    match([...advice].join('\n'), expected);
  });
}
