import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { isPreloaded } from './is-preloaded.ts';

test('isPreloaded knows each way to load a module first', () => {
  const preloading = [
    '-r a',
    '--require a',
    '--require=a',
    '--no-warnings --import a',
    '"--import=a b"',
    '--experimental-loader a',
  ];
  const others = [
    '',
    '--conditions=godwit-source',
    '--experimental-require-module',
    '--report-dir a-r',
  ];
  for (const text of [...preloading, ...others]) {
    const expected = preloading.includes(text);
    equal(isPreloaded({ execArgv: [], env: { NODE_OPTIONS: text } }), expected, text);
    equal(isPreloaded({ execArgv: text.split(' '), env: {} }), expected, text);
  }
});
