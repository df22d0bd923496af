import assert from 'node:assert/strict';
import { test } from 'node:test';
import { storageAlarms } from './storage-facts.ts';

const data = { folder: 'd', repairCommand: 'godwit store repair d e' };

test('alarms demand a repair only for damage that is not set aside', () => {
  for (const isDataDamaged of [true, false]) {
    const backup = { folder: 'b', error: 'e', overdueSince: '2026', isDataDamaged };
    const alarms = storageAlarms({ ...data, damage: [{ file: 'f', count: 1 }], backup });
    assert.deepEqual(
      alarms.map(({ nextStep }) => nextStep?.includes('needs a repair')),
      [false, isDataDamaged, isDataDamaged],
    );
  }
});

test('the disk alarm names its threshold', () => {
  const [{ message }] = storageAlarms({ ...data, damage: [], almostFullPercent: 20 });
  assert.match(message, /20% full.*256 MiB/);
});

test('a backup that lacks a file raises an alarm with the command that adds it', () => {
  const backup = { folder: 'b', leftOut: ['key.pem'], error: undefined, overdueSince: undefined };
  const [{ message, nextStep }] = storageAlarms({ ...data, damage: [], backup });
  assert.match(`${message} ${nextStep}`, /lacks key.pem.*godwit setup --backup b/);
});
