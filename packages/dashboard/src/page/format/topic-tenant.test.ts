import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { tenantOfTopic } from './topic-tenant.ts';

test('a topic belongs to the longest mount point with which it begins', () => {
  const mountPoints = ['t/+/', 't/+/lab/', 'a.b-'];
  for (const [topic, tenant] of [
    ['t/north/x', 't/north/'],
    ['t/north/lab/x', 't/north/lab/'],
    ['t/north', ''],
    ['x/t/north/x', ''],
    ['a.b-x', 'a.b-'],
    ['axb-x', ''],
  ])
    equal(tenantOfTopic(topic, mountPoints), tenant, topic);
});
