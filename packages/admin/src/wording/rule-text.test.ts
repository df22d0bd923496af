import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { ruleLimits } from './rule-text.ts';

test('a rule names its QoS levels, or else its highest QoS', () => {
  deepEqual([{}, { qosMax: 1 }, { qosMax: 1, qosLevels: [0, 1] }].map(ruleLimits), [
    [],
    ['up to QoS 1'],
    ['only at QoS 0 or 1'],
  ]);
});
