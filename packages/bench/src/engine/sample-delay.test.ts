import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { sampleDelayMs } from './sample-delay.ts';

test('no sample is much shorter than the others', () => {
  equal(sampleDelayMs(1_000, 200), 200);
  equal(sampleDelayMs(300, 200), 200);
  equal(sampleDelayMs(299.4, 200), 300);
  equal(sampleDelayMs(0.2, 200), 1);
});
