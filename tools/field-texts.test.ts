import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { fieldTextsFile, readFieldTexts } from './field-texts.ts';

test('the server has the current help texts of features and limits', async () => {
  const { fieldTexts } = await import(fieldTextsFile);
  deepEqual(fieldTexts, readFieldTexts(), 'node tools/field-texts.ts renews them');
});
