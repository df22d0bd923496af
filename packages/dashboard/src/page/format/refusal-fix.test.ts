import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { isAllowable, isSolved, narrowestRule, refusalFix, subjectOf } from './refusal-fix.ts';

type Refused = Parameters<typeof refusalFix>[0];

const plug: Refused = {
  kind: 'publish',
  cause: 'not_authorized',
  clientId: 'plug',
  username: 'plug',
  address: '::ffff:10.0.0.7',
  topic: 'tele/plug/STATE',
  detail: 'any words',
};

const rulePlace = { place: 'somewhere', source: 'rule-set', ruleSet: 'locks' } as const;
const right = { action: 'publish', topic: 'a', deniedBy: null } as const;

function ruleFor(changes: Partial<Refused>): object {
  const refused = { ...plug, ...changes };
  const action = refused.kind === 'subscribe' ? 'subscribe' : 'publish';
  return narrowestRule(refused, { action, topic: refused.topic, deniedBy: null });
}

test('the rule offered for a refusal has one action and the refused topic', () => {
  deepEqual(ruleFor({}), { allow: ['publish'], topics: ['tele/plug/STATE'] });
  for (const [topic, shared] of [
    ['cmnd/plug/#', false],
    ['$share/g/cmnd/plug/#', true],
  ] as const) {
    deepEqual(ruleFor({ kind: 'subscribe', topic }), {
      allow: ['subscribe'],
      topics: ['cmnd/plug/#'],
      shared,
    });
  }
});

test('no rule is made that would allow more than the client asked for', () => {
  const cases: Partial<Refused>[] = [
    ...['a/%u', 'a/%c/b', `a/\${site}`, 'a/#', `${'a'.repeat(256)}…`].map(topic => ({ topic })),
    ...['#', '+/state', '$share/g/#'].map(topic => ({ kind: 'subscribe', topic }) as const),
    { kind: 'subscribe', topic: 'cmnd/#', clientId: '#' },
    { kind: 'subscribe', topic: 'cmnd/+/set', username: '+' },
    { username: '(token)' },
  ];
  for (const one of cases) throws(() => ruleFor(one), RangeError, JSON.stringify(one));
});

test('a client without a login is named by its identifier and its address', () => {
  deepEqual(subjectOf(plug), { user: ['plug'] });
  deepEqual(subjectOf({ ...plug, username: null }), {
    anonymous: true,
    clientId: ['plug'],
    address: ['10.0.0.7'],
  });
});

test('a refusal that no new rule can solve links to the page for its cause, if there is one', () => {
  for (const [changes, label] of [
    [{ rulePlace }, 'Open the rule set'],
    [{ cause: 'bad_credentials', logins: ['unknown-user'] }, 'Add this user'],
    [{ kind: 'connect', logins: ['user-disabled'] }, 'Open the user'],
    [{ cause: 'bad_credentials' }, 'Open the user'],
    [{ cause: 'later' as never, username: null, logins: ['later' as never] }, undefined],
    [{ cause: 'banned' }, 'Open the bans'],
    [
      { kind: 'connect', missing: [{ ...right, deniedBy: 'somewhere', rulePlace }] },
      'Open the rule set',
    ],
    [{ missing: [right, { ...right, deniedBy: 'user plug, rule 1' }] }, 'Open the user'],
    [{ kind: 'connect', username: null, logins: ['anonymous-refused'] }, 'Add a user'],
  ] as const) {
    equal(isAllowable({ ...plug, ...changes }), false);
    equal(refusalFix({ ...plug, ...changes })?.label, label);
  }
});

test('a rule is offered only while a right is missing', () => {
  const states = [[right], [], undefined].map(missing => ({ ...plug, missing }));
  deepEqual(states.map(isAllowable), [true, false, false]);
  deepEqual(states.map(isSolved), [false, true, false]);
});
