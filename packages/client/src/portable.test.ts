import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { abortWith, errorText, newUrl, throwIfAborted } from './portable.ts';

/** Parses as in React Native, whose URL knows no host after `ws:`. */
function onPhone(text: string): URL {
  const { URL: Real } = globalThis;
  Object.assign(globalThis, { URL: Object });
  try {
    return newUrl(text);
  } finally {
    Object.assign(globalThis, { URL: Real });
  }
}

test("without a usable URL class, a server's address has the same parts", () => {
  const names = [
    'protocol',
    'username',
    'password',
    'host',
    'hostname',
    'port',
    'pathname',
    'search',
  ] as const;
  for (const text of [
    'ws://broker',
    ' WSS://broker.example:8884/mqtt/ ',
    'ws://ada:p%40ss@[::1]:9001?token=a:b@c/d#top',
    'wss://ada@10.0.0.2/a/b?c=1',
  ]) {
    const [own, real] = [onPhone(text), new URL(text)];
    deepEqual(
      names.map(name => own[name]),
      names.map(name => real[name]),
    );
  }
  for (const text of ['broker', 'ws://', 'ws://a:port', 'ws://a b'])
    throws(() => onPhone(text), TypeError);
});

test('a signal that drops its reason keeps the first one', () => {
  const signal = { aborted: false } as AbortSignal;
  const controller = { signal, abort: () => void Object.assign(signal, { aborted: true }) };
  throwIfAborted(signal);
  for (const text of ['first', 'second']) abortWith(controller, new Error(text));
  throws(() => throwIfAborted(signal), /first/);
  equal(signal.aborted, true);
});

test('the text of a thrown value is its message, its code or itself', () => {
  const refused = Object.assign(new AggregateError([]), { code: 'ECONNREFUSED' });
  const thrown = [new Error('gone'), refused, 'plain', new Error(''), null, { code: 5 }];
  deepEqual(thrown.map(errorText), ['gone', 'ECONNREFUSED', 'plain', '', '', '']);
});
