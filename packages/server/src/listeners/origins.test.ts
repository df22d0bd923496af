import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { allowsOrigin } from './origins.ts';

test('allowsOrigin knows the listed, the local and the own', () => {
  const listed = ['https://app.example.com'];
  const at = 'broker.example.com:8080';
  equal(allowsOrigin(listed, 'https://app.example.com', at, true), true);
  equal(allowsOrigin(listed, 'http://localhost:3000', at, true), true);
  equal(allowsOrigin(listed, 'http://[::1]:3000', at, true), true);
  equal(allowsOrigin(listed, 'https://broker.example.com:8080', at, true), true);
  equal(allowsOrigin(listed, 'https://broker.example.com', at, true), false);
  equal(allowsOrigin(listed, 'http://app.example.com', at, true), false);
  equal(allowsOrigin(listed, 'https://localhost.example.com', at, true), false);
  equal(allowsOrigin(listed, 'null', at, true), false);
  equal(allowsOrigin(['*'], 'null', at, true), true);
});

test('allowsOrigin does not take a name for the own that may have been made to point here', () => {
  const at = 'evil.example:8080';
  equal(allowsOrigin([], `http://${at}`, at, false), false);
  equal(allowsOrigin([`http://${at}`], `http://${at}`, at, false), true);
  equal(allowsOrigin([], 'http://192.0.2.1:8080', '192.0.2.1:8080', false), true);
  equal(allowsOrigin([], 'http://[2001:db8::1]:80', '[2001:db8::1]', false), true);
});
