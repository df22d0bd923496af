import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { settingText, settingValue } from './setting-text.ts';

test('a value survives the way through its text', () => {
  for (const [kind, value] of [
    ['text', ' a, "b" '],
    ['number', 1024],
    ['list', ['a,b/#', ' c d']],
    ['commas', ['role:night shift', 'b']],
    ['pairs', { site: ['a=b', 'c'], ['__proto__']: 'x' }],
  ] as const) {
    deepEqual(settingValue(kind, settingText(kind, value)), value);
    equal(settingValue(kind, settingText(kind, undefined)), undefined);
  }
});

test('text is read as people type it, and nothing is guessed', () => {
  deepEqual(settingValue('list', 'a\r\n\r\nb\n'), ['a', 'b']);
  deepEqual(settingValue('pairs', 'site = north\n'), { site: 'north' });
  equal(settingValue('number', '604_800'), 604_800);
  equal(settingValue('number', '1,5'), '1,5');
  throws(() => settingValue('pairs', 'site'), /"site": expected name=value/);
});
