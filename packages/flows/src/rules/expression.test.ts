import { equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { Expression } from './expression.ts';

const compile = (text: string): Expression => new Expression('when', text, 0, false);

test('an error at a field with a hyphen shows how to write its name', () => {
  throws(
    () => compile('payload.DS18B20-1.Temperature > 20'),
    /write \["DS18B20-1"\] instead of \.DS18B20-1$/,
  );
  throws(() => compile('user.content-type == "a"'), /write \["content-type"\]/);
  throws(() => compile('payload.count-1 > limit'), /Unknown variable: limit$/);
  equal(compile('payload["DS18B20-1"].Temperature > payload.count-1').type, 'bool');
});
