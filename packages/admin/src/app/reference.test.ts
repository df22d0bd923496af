import { equal } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { apiPage, apiReference } from './reference.ts';

test('the reference of the API names all routes', () => {
  const hint = 'npm run generate renews it';
  equal(readFileSync(apiPage, 'utf8'), apiReference(), hint);
});

test('every field has a text, from describe() or from field-meanings.ts', () => {
  equal(apiReference().match(/^.* \| {2}(Default.*)?\|$/gm), null);
});
