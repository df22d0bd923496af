/** A rule applies only if all its conditions hold, whichever of them the index finds it by. */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientInfo } from '@godwit/broker';
import { request } from '../testing/requests.ts';
import { Acl } from './acl.ts';
import { aclRule } from './acl-rule.ts';
import { Identity } from './identity.ts';

const ada = {
  ...request({ username: 'ada' }),
  identity: new Identity({ source: 'http', groups: ['staff'], attributes: { a: '1', b: '2' } }),
  peerCertificate: { commonName: 'lamp', subjectAltNames: ['DNS:lamp'] },
} as unknown as ClientInfo;

const conditions: [key: string, met: unknown, unmet: unknown][] = [
  ['user', 'ada', 'bob'],
  ['clientId', 'c', 'd'],
  ['group', 'staff', 'guests'],
  ['commonName', 'lamp', 'door'],
  ['subjectAltName', 'DNS:lamp', 'DNS:door'],
  ['anonymous', false, true],
  ['attributes', { a: '1', b: '2' }, { a: '1', b: '3' }],
  ['address', '127.0.0.0/8', '10.0.0.0/8'],
];

function mayPublish(fields: object, topic = 'a'): boolean {
  const rule = aclRule({ allow: 'publish', topics: 'a', ...fields }, 'rule 1');
  return new Acl({ stages: [[rule]] }).of(ada).publish(topic, 0, false).isAllowed;
}

for (const [key, ...values] of conditions) {
  test(`the condition ${key} counts alone and beside each other condition`, () => {
    for (const [other, met] of conditions) {
      const answers = values.map(value => mayPublish({ [other]: met, [key]: value }));
      deepEqual(answers, [true, false], `beside ${other}`);
    }
  });
}

test("each variable in a topic stands for the client's own value only", () => {
  const variables = { ada: '%u', c: '%c', lamp: `\${commonName}`, 1: `\${a}` };
  for (const [own, topics] of Object.entries(variables)) {
    const allowed = Object.keys(variables).filter(topic => mayPublish({ topics }, topic));
    deepEqual(allowed, [own]);
  }
});

test('the rules of one source bind only the clients from that source', () => {
  const binds = (source: string, client: ClientInfo) =>
    new Acl({ stages: [[]], source }).binds(client);
  deepEqual(
    [binds('http', ada), binds('jwt', ada), binds('http', request())],
    [true, false, false],
  );
});

for (const verdict of ['allow', 'deny']) {
  test(`a rule to ${verdict} one QoS applies to that QoS, and to a request without a QoS`, () => {
    const isOpen = verdict === 'deny';
    const rule = aclRule({ [verdict]: ['publish', 'subscribe'], topics: 'a' }, 'row 1');
    const acl = new Acl({ stages: [[{ ...rule, qosLevels: [1] }]], isOpen }).of(ada);
    const levels = [0, 1, 2] as const;
    const publishes = levels.filter(qos => acl.publish('a', qos, false).isAllowed !== isOpen);
    const subscribes = [...levels, undefined].filter(
      qos => acl.subscribe('a', qos).isAllowed !== isOpen,
    );
    deepEqual([publishes, subscribes], [[1], [1, undefined]]);
  });
}
