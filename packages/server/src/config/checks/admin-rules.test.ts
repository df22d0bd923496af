import { deepEqual } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { defaultConfig } from '../config.ts';
import { adminFaults } from './admin-rules.ts';

test('each invalid admin token and user is reported with its key', t => {
  const fixture = new Fixture(t);
  const token = { name: 'a', scopes: ['read'] } as const;
  const tokens = [
    token,
    { ...token, sha256: 'g'.repeat(64), expires: 'soon' },
    { ...token, file: '/nowhere/token' },
    { ...token, sha256: 'A'.repeat(64), expires: '2030-01-31' },
  ];
  const hash = Buffer.alloc(64).toString('base64');
  const user = { name: 'anna', passwordHash: 'secret', scopes: ['read'] } as const;
  const file = fixture.path('hash');
  writeFileSync(file, `bob:$6$c2FsdA==$${hash}\n`);
  const users = [
    user,
    { ...user, passwordHash: `$6$c2FsdA==$${hash}` },
    { name: 'bob', file, scopes: ['read'] },
    { name: 'eve', file: '/nowhere/hash', scopes: ['read'] },
    { name: 'ada', scopes: ['read'] },
  ] as const;
  deepEqual(adminFaults({ ...defaultConfig.admin, host: '::', port: 1, tokens, users }), [
    { key: 'tokens.0', message: 'needs either sha256 or file' },
    { key: 'tokens.1.sha256', message: 'is not 64 hexadecimal digits' },
    { key: 'tokens.1.expires', message: 'is "soon"; expected a time' },
    {
      key: 'tokens.2.file',
      message: 'is "/nowhere/token", which does not exist',
      systemCode: 'ENOENT',
    },
    {
      key: 'users.0.passwordHash',
      message: 'is not a password hash; use the line that "godwit passwd - anna" prints',
    },
    { key: 'users.1.name', message: 'is "anna", which another user already has' },
    {
      key: 'users.3.file',
      message: 'is "/nowhere/hash", which does not exist',
      systemCode: 'ENOENT',
    },
    { key: 'users.4', message: 'needs either passwordHash or file' },
  ]);
});
