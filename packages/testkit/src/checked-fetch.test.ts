import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { schemaFaults } from './checked-fetch.ts';

test('a response may have neither a wrong, a missing nor an undeclared field', () => {
  const properties = { id: { type: 'integer' }, state: { type: 'string', enum: ['up'] } };
  const item = { type: 'object', properties, required: ['id'] };
  const schema = { type: 'array', items: { anyOf: [item, { type: 'null' }] } };
  deepEqual(schemaFaults(schema, [{ id: 1, state: 'up' }, null], ''), []);
  deepEqual(schemaFaults(schema, [{ id: 1.5, state: 'down' }, { home: 1 }], ''), [
    '[].id is 1.5; expected integer',
    '[].state is "down"; expected up',
    '[].id is missing',
    '[].home is not declared',
  ]);
});
