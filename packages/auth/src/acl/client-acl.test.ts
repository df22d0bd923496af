/** The limits in a client's own rules hold beside any file, and its cache of decisions is bounded. */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { request } from '../testing/requests.ts';
import { Acl, type AclOptions } from './acl.ts';
import { clientRules } from './acl-rule.ts';
import { Identity } from './identity.ts';

function aclOf(rules: object[], options: Partial<AclOptions> = {}) {
  const identity = new Identity({ source: 'http', rules: clientRules(rules, 'service') });
  return new Acl({ stages: [[]], ...options }).of({ ...request(), identity });
}

test('open rules allow every valid filter that no rule denies', () => {
  const acl = aclOf([{ deny: 'subscribe', topics: 'secret' }], { isOpen: true });
  deepEqual(
    ['a', 'secret', '#', 'a/#/b'].filter(one => acl.subscribe(one).isAllowed),
    ['a'],
  );
});

test('beside a Mosquitto file, a right to subscribe does not lift a limit on receiving', () => {
  const rules = [
    { allow: 'subscribe', topics: '#' },
    { allow: 'receive', topics: 'a' },
  ];
  const acl = aclOf(rules, { isMosquitto: true });
  deepEqual([acl.receive('a'), acl.receive('b')], [true, false]);
});

test('a topic whose variable has no value is reported, and is no part of the rights', () => {
  const unfilled = `\${room}/#`;
  const acl = aclOf([{ allow: 'publish', topics: ['a', unfilled] }]);
  deepEqual([acl.unfilledTopics('publish'), acl.unfilledTopics('subscribe')], [[unfilled], []]);
  deepEqual(acl.rules()[0].topics, ['a']);
});

test('the recent publishes are few, short and allowed', () => {
  const acl = aclOf([{ allow: 'publish', topics: 'a/#' }]);
  for (const topic of ['a', 'b', 'a/'.repeat(300)])
    equal(acl.publish(topic, 1, true).isAllowed, topic !== 'b');
  deepEqual([...acl.recentPublishes()], [{ topic: 'a', qos: 1, retain: true }]);
  for (let n = 0; n < 300; n += 1) acl.publish(`a/${n}`, 0, false);
  ok([...acl.recentPublishes()].length <= 256);
});
