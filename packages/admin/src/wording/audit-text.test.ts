import { doesNotMatch, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { AuditChange, AuditEntry } from '../audit-entry.ts';
import { apiRoutes } from '../routes/api-routes.ts';
import { auditLine } from './audit-text.ts';

function line(request: string, more: Partial<AuditEntry> = {}): string {
  const [method, path] = request.split(' ');
  const sender = { time: '', who: 'anna', address: '' };
  return auditLine({
    ...sender,
    method,
    path: `/api/v1${path}`,
    status: 200,
    details: {},
    ...more,
  });
}

test('every route that is audited has its own sentence', () => {
  for (const { method, path } of apiRoutes.filter(one => one.method !== 'get')) {
    const request = `${method.toUpperCase()} ${path.replace(/\{\w+\}/g, 'x')}`;
    doesNotMatch(line(request), /the request|[{$/]/, request);
  }
});

test('a request is said with its names, and a failed one with the reason', () => {
  equal(line('DELETE /queues/paint/jobs/7'), 'deleted job 7 of the queue paint');
  equal(
    line('DELETE /clients/a%2F%242%20%7Btopic%7D'),
    'ended the session of the client a/$2 {topic}',
  );
  equal(line('PUBLISH /mqtt', { details: { topic: 'a/b' } }), 'published to a/b');
  equal(
    line('PATCH /users/%zz', { status: 404 }),
    'tried to change the user %zz, but it did not exist',
  );
  equal(
    line('DELETE /retained', { details: { filter: 'a/#', dryRun: true } }),
    'checked what it would do to delete the retained messages of a/#',
  );
  equal(line('POST /newer'), 'sent the request POST newer');
});

test('a change is said with the values that differ', () => {
  const rule = { allow: ['publish', 'subscribe'], topics: 'a/#' };
  const lock = {
    isDeny: true,
    actions: ['publish'],
    topics: ['lock'],
    qosMax: 2,
    group: ['x', 'y'],
  };
  const ban = { kind: 'address', value: '::1', reason: '', expiresAtMs: 0 };
  const cases: readonly (readonly [string, string, unknown, unknown, string])[] = [
    [
      'users',
      'ada',
      { groups: ['a'] },
      { groups: ['a', 'b'] },
      'changed the user ada (groups: from a to a, b)',
    ],
    ['users', 'ada', { groups: [] }, { groups: [], disabled: true }, 'disabled the user ada'],
    ['users', 'ada', { disabled: true }, {}, 'enabled the user ada'],
    [
      'users',
      'ada',
      null,
      { disabled: true, hasNewPassword: true },
      'added the user ada (disabled: now true)',
    ],
    [
      'users',
      'ada',
      {},
      { hasNewPassword: true },
      'changed the user ada (password: now a new one)',
    ],
    [
      'rule-sets',
      'r',
      { rules: [rule] },
      { rules: [rule, { ...rule, qosMax: 1 }] },
      'changed the rule set r (rule: now allow publish and subscribe on a/#, up to QoS 1)',
    ],
    [
      'rules',
      'acl:3',
      lock,
      null,
      'removed the rule at acl:3 (rule: no longer deny publish on lock for the group x or y)',
    ],
    ['bans', 'address:::1', null, ban, 'banned the address ::1 (ends: now 1970-01-01 00:00 UTC)'],
    ['limits', 'inflightMax', 20, 0, 'changed the limit inflightMax (value: from 20 to 0)'],
    [
      'flows',
      'f',
      { headers: { a: 1 } },
      { headers: { a: 2 } },
      'changed the flow f (headers: from a=1 to a=2)',
    ],
  ];
  for (const [kind, name, before, after, expected] of cases) {
    const changes: AuditChange[] = [{ kind, name, before, after }];
    equal(line('POST /settings', { changes }), expected);
  }
});

test('a revocation is said as one, and the renewal of an expired certificate is not', () => {
  const [a, b] = ['AA', 'BB'].map(fingerprint256 => ({ fingerprint256, expiresAtMs: 0 }));
  const said = (before: object[], after: object[]): string => {
    const [from, to] = [before, after].map(certificates => ({ certificates }));
    const changes = [{ kind: 'users', name: 'ada', before: from, after: to }];
    return line('POST /settings', { changes }).split(' (')[0];
  };
  equal(said([a, b], [b]), 'revoked a certificate of the user ada');
  equal(said([a, b], []), 'revoked 2 certificates of the user ada');
  equal(said([a], [b]), 'changed the user ada');
});

test('of two long values, the part that differs is said', () => {
  const [dashes, shown] = ['-'.repeat(500), '-'.repeat(30)];
  for (const [before, after, expected] of [
    [`${dashes}a`, `${dashes}b`, `from …${shown}a to …${shown}b`],
    [`a${dashes}`, `b${dashes}`, `from a${shown}… to b${shown}…`],
    [dashes, `${dashes}-`, `from …${shown} to …${shown}-`],
    [
      { p: dashes, a: 1 },
      { p: dashes, b: 1 },
      `from …${shown.slice(2)}, a=1 to …${shown.slice(2)}, b=1`,
    ],
  ]) {
    const changes = [
      { kind: 'schemas', name: 's', before: { schema: before }, after: { schema: after } },
    ];
    equal(line('PUT /schemas/s', { changes }), `changed the schema s (schema: ${expected})`);
  }
});

test('a failure that the entry names takes the place of the general one', () => {
  const details = { name: 'ada', failure: 'there is a user of this name' };
  equal(
    line('POST /users', { status: 409, details }),
    'tried to add the user ada, but there is a user of this name',
  );
});
