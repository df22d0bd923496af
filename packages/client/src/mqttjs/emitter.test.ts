import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { test } from 'node:test';
import { Emitter } from './emitter.ts';

/** What both are asked to do; returns what was heard. */
function tried(emitter: EventEmitter): unknown[] {
  const heard: unknown[] = [];
  const first = (value: number): unknown => heard.push(`first ${value}`);
  const second = (value: number): unknown => heard.push(`second ${value}`);
  emitter
    .on('a', first)
    .once('a', second)
    .prependListener('a', () => heard.push('before'));
  emitter.on('a', function (this: unknown) {
    heard.push(this === emitter);
    emitter.off('a', first);
  });
  heard.push(emitter.emit('a', 1), emitter.emit('a', 2), emitter.emit('b'));
  heard.push(emitter.listenerCount('a'), emitter.eventNames(), emitter.listeners('a').length);
  emitter.on('a', first).on('a', first).removeListener('a', first).emit('a', 3);
  heard.push(emitter.removeAllListeners('a').emit('a', 4));
  emitter.addListener('c', first).prependOnceListener('c', second);
  emitter.emit('c', 5);
  emitter.removeAllListeners();
  heard.push(emitter.emit('c', 6), emitter.setMaxListeners(0).eventNames());
  return heard;
}

test("does as Node's", () => {
  assert.deepEqual(tried(new Emitter()), tried(new EventEmitter()));
});

test("calls and counts a `once` listener as Node's does", () => {
  const counts = (emitter: EventEmitter): number[] => {
    const calls = { both: 0, nested: 0 };
    const both = (): number => calls.both++;
    emitter
      .once('a', both)
      .on('a', both)
      .on('a', () => {});
    const registered = emitter.listenerCount('a', both);
    for (let round = 0; round < 3; round++) emitter.emit('a');
    emitter.once('b', () => emitter.emit('b')).once('b', () => calls.nested++);
    emitter.emit('b');
    return [registered, calls.both, calls.nested];
  };
  assert.deepEqual(counts(new Emitter()), counts(new EventEmitter()));
});

test('has a tag of its own, so that Vue does not wrap it in a Proxy', () => {
  assert.equal(Object.prototype.toString.call(new Emitter()), '[object Emitter]');
});

test("is taken for one of Node's", async () => {
  const emitter = new Emitter();
  const asked: Promise<unknown[]> = EventEmitter.once(emitter as EventEmitter, 'a');
  emitter.emit('a', 1);
  assert.deepEqual(await asked, [1]);
});
