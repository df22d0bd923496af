import { deepEqual, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { checkShareMap, firstShareMap } from './share-map.ts';

const map = firstShareMap(['a', 'b']);

test('a map survives JSON', () => {
  deepEqual(checkShareMap(JSON.parse(JSON.stringify(map))), map);
});

for (const [field, value] of [
  ['version', 0],
  ['leaving', ['stranger']],
  ['leaving', ['a', 'b']],
  ['owners', [0]],
  ['owners', map.owners.map(() => 2)],
  ['move', { from: 'a', to: 'stranger', shares: [0] }],
] as const)
  test(`a map is refused for the ${field} ${JSON.stringify(value).slice(0, 40)}`, () => {
    throws(() => checkShareMap({ ...map, [field]: value }), new RegExp(`invalid "${field}"`));
  });
