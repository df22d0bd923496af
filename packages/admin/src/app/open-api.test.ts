import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { Validator } from '@seriousme/openapi-schema-validator';
import { openApi } from './open-api.ts';

test('the description of the API is OpenAPI 3.1', async () => {
  const validator = new Validator();
  const { valid, errors } = await validator.validate({ ...openApi('0.1.0') });
  equal(valid, true, JSON.stringify(errors));
  equal(validator.version, '3.1');
});

test('it has neither tuples nor read-only fields, which generators of clients get wrong', () => {
  equal(JSON.stringify(openApi('0.1.0')).match(/"(prefixItems|readOnly)"/), null);
});
