import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { request } from '../testing/requests.ts';
import { Acl } from './acl.ts';
import { type AclRule, aclRule } from './acl-rule.ts';
import { RuleIndex } from './rule-index.ts';

const rule = fc.record({
  verdict: fc.constantFrom('allow', 'allow', 'deny'),
  actions: fc.subarray(['publish', 'subscribe', 'receive'], { minLength: 1 }),
  topics: fc.subarray(['#', 'a', 'a/+', 'a/b', 'a/%u', 'x-%c/#', 'b/#', 'b/1', 'b/2'], {
    minLength: 1,
  }),
  subject: fc.constantFrom(
    {},
    {},
    { user: ['ada', 'ada'] },
    { user: 'bob' },
    { address: '127.0.0.0/8' },
    { clientId: 'c' },
    { user: 'ada', clientId: 'other' },
  ),
});

function answers(index?: RuleIndex, acl = new Acl({ stages: [[]] })): unknown[] {
  const client = acl.of({ ...request(), username: 'ada' }, index);
  return ['a', 'a/b', 'a/ada', 'x-c/1', 'b/1', 'c'].map(topic => [
    client.publish(topic, 1, false),
    client.subscribe(topic),
    client.receiveDecision(topic),
  ]);
}

test('the index of a file, which is partly built on demand, decides like a whole one', async () => {
  const others = Array.from({ length: 250 }, (_, at) =>
    aclRule({ allow: 'publish', topics: `other/${at}` }, 'other'),
  );
  const lists = fc.array(rule, { maxLength: 4 });
  const property = fc.property(lists, fc.constantFrom(0, 99, 250), lists, (first, count, last) => {
    const [before, after] = [first, last].map(drawn =>
      drawn.map(({ verdict, actions, topics, subject }, at) =>
        aclRule({ [verdict]: actions, topics, ...subject }, `${at}`),
      ),
    );
    const rules = [...before, ...others.slice(0, count), ...after];
    deepEqual(answers(undefined, new Acl({ stages: [rules] })), answers(new RuleIndex(rules)));
  });
  await fc.assert(property, { seed: 1, numRuns: 100 });
});

test('an index that was changed step by step decides like a new one', async () => {
  const steps = fc.array(
    fc.tuple(fc.constantFrom('p', 'q', 'r'), fc.array(rule, { maxLength: 3 })),
  );
  const property = fc.property(steps, changes => {
    const changed = new RuleIndex();
    const sets = new Map<string, AclRule[]>();
    for (const [name, drawn] of changes) {
      const rules = drawn.map(({ verdict, actions, topics, subject }, at) =>
        aclRule({ [verdict]: actions, topics, ...subject }, `${name} ${at}`),
      );
      changed.set(name, rules);
      sets.set(name, rules);
    }
    const all = [...sets.keys()].sort().flatMap(name => sets.get(name)!);
    deepEqual(changed.rules, all);
    deepEqual(answers(changed), answers(new RuleIndex(all)));
  });
  await fc.assert(property, { seed: 1, numRuns: 200 });
});
