/** The page's live data, with stand-ins for the browser, its timers and the MQTT client. */
import { deepEqual, equal } from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { registerHooks } from 'node:module';
import { type TestContext, test } from 'node:test';
import { systemClock } from '@godwit/runtime';
import { computed } from '@preact/signals';
import { h, render } from 'preact';
import { act } from 'preact/test-utils';
import type { Me } from '../api/answers.ts';
import { me } from '../session.ts';
import { closures, follow, isInterrupted, reconnects } from './mqtt.ts';
import { Pulse } from './pulse.ts';
import { useStream } from './stream.ts';
import { Tail, useTail } from './tail.ts';

type Receiver = (message: object) => void;

const settle = (): Promise<void> => new Promise(resolve => systemClock.defer(resolve));

class FakeClient extends EventEmitter {
  readonly receivers = new Map<object, Receiver>();
  readonly #end = Promise.withResolvers<void>();
  readonly closed = this.#end.promise;
  readonly close = this.#end.resolve;
  isRefusing = false;

  async subscribe() {
    if (this.isRefusing) throw new Error('refused');
    const key = {};
    return {
      each: async (receiver: Receiver) => this.receivers.set(key, receiver),
      unsubscribe: async () => this.receivers.delete(key),
    };
  }

  deliver(topic: string, content: string | Uint8Array, retain = false): void {
    const payload = typeof content === 'string' ? Buffer.from(content) : content;
    for (const receive of this.receivers.values())
      receive({ topic, payload, retain, userProperties: [] });
  }
}

class Browser {
  declare readonly [Symbol.asyncDispose]: () => Promise<void>;
  client!: FakeClient;
  readonly streams = new Set<EventTarget>();
  /** The pending timers and animation frames. */
  readonly timers = new Set<() => void>();
  readonly #container = { childNodes: [] } as unknown as Element;

  constructor(t: TestContext) {
    const globals = this.#globals();
    const originals = Object.getOwnPropertyDescriptors(globalThis);
    Object.assign(globalThis, globals);
    t.mock.method(systemClock, 'after', (_ms: number, call: () => void) => {
      this.timers.add(call);
      return { cancel: () => this.timers.delete(call) };
    });
    const url = 'data:text/javascript,export const connect = () => connectFakeClient()';
    const hooks = registerHooks({
      resolve: (name, context, next) =>
        name === './mqtt-client.ts' ? { url, shortCircuit: true } : next(name, context),
    });
    this[Symbol.asyncDispose] = async () => {
      await this.unmount();
      await this.act(() => {
        me.value = null;
      });
      me.value = undefined;
      hooks.deregister();
      for (const name of Object.keys(globals)) {
        if (name in originals) Object.defineProperty(globalThis, name, originals[name]);
        else Reflect.deleteProperty(globalThis, name);
      }
    };
  }

  /** Resolves when the page has its MQTT connection. */
  async connected(): Promise<this> {
    (await follow('#', () => {}))();
    return this;
  }

  /** Makes a change, and waits for the renders and effects that follow. */
  async act(change: () => unknown): Promise<void> {
    await act(async () => {
      change();
      await settle();
    });
    await settle();
  }

  /** Shows a component that only calls `hook`. @returns a function that gives its latest result */
  async mount<T>(hook: () => T): Promise<() => T> {
    let result: T;
    const Component = (): null => {
      result = hook();
      return null;
    };
    await this.act(() => render(h(Component, {}), this.#container));
    return () => result;
  }

  unmount(): Promise<void> {
    return this.act(() => render(null, this.#container));
  }

  tick(): Promise<void> {
    const due = [...this.timers];
    this.timers.clear();
    return this.act(() => due.map(call => call()));
  }

  emit(event: string): Promise<void> {
    return this.act(() => [...this.streams].map(stream => stream.dispatchEvent(new Event(event))));
  }

  #globals(): object {
    const { streams } = this;
    return {
      document: { hidden: false },
      location: new URL('http://127.0.0.1/'),
      addEventListener() {},
      fetch: () => Promise.reject(new Error('offline')),
      requestAnimationFrame: (call: () => void) => this.timers.add(call),
      connectFakeClient: () => {
        this.client = new FakeClient();
        return this.client;
      },
      EventSource: class extends EventTarget {
        readonly readyState = 0;
        readonly close = () => streams.delete(this);
        constructor() {
          super();
          streams.add(this);
        }
      },
    };
  }
}

test('interruptions, returns and closures of the connection are reported, but not a sign-out', async t => {
  await using browser = await new Browser(t).connected();
  reconnects.value = 0;
  closures.value = 0;
  for (const [event, expected] of [
    [() => browser.client.emit('down'), [true, 0, 0]],
    [() => browser.client.emit('up'), [false, 1, 0]],
    [() => browser.client.emit('down'), [true, 1, 0]],
    [() => browser.client.close(), [false, 2, 1]],
    [() => Object.assign(me, { value: null }), [false, 2, 1]],
  ] as const) {
    await (await browser.connected()).act(event);
    deepEqual([isInterrupted.value, reconnects.value, closures.value], expected, `${event}`);
  }
});

test('a tail keeps the newest 500 messages or 64 MiB, and at least one message', async t => {
  await using browser = new Browser(t);
  const tail = new Tail('#');
  await tail.start();
  for (const [count, mebibytes, kept] of [
    [650, 0, 500],
    [3, 32, 2],
    [1, 65, 1],
  ]) {
    const payload = new Uint8Array(mebibytes * 1024 ** 2);
    for (let sent = 0; sent < count; sent += 1) browser.client.deliver('a', payload);
    await browser.tick();
    deepEqual(
      tail.messages.value.map(({ number }) => number),
      Array.from({ length: kept }, (_, age) => tail.count.value - age),
    );
  }
});

test('a tail shows a refusal until it succeeds, and a stop cancels a pending start', async t => {
  await using browser = new Browser(t);
  const { client } = await browser.connected();
  const tail = new Tail('#');
  for (const [isRefusing, isStopped, expected] of [
    [false, true, [false, undefined, 0]],
    [true, true, [false, undefined, 0]],
    [true, false, [false, 'refused', 0]],
    [false, false, [true, undefined, 1]],
  ] as const) {
    client.isRefusing = isRefusing;
    const starting = tail.start();
    if (isStopped) tail.stop();
    await starting;
    deepEqual([tail.isOpen.value, tail.error.value, client.receivers.size], expected);
  }
});

test('a component follows its filter while it is shown, unless the filter is empty', async t => {
  await using browser = await new Browser(t).connected();
  await browser.mount(() => [useTail('#'), useTail('')]);
  equal(browser.client.receivers.size, 1);
  await browser.unmount();
  equal(browser.client.receivers.size, 0);
});

test('a search of live topics finds only current values, and deletions are counted', async t => {
  await using browser = await new Browser(t).connected();
  const pulse = new Pulse();
  const found = computed(() => pulse.find('Hall', true));
  const foundAfter = async (...message: Parameters<FakeClient['deliver']>) => {
    browser.client.deliver(...message);
    await browser.tick();
    return found.value;
  };
  await browser.act(() => pulse.start());
  deepEqual(await foundAfter('hall/lamp', 'on', true), ['hall/lamp']);
  deepEqual(await foundAfter('robot', 'shed'), ['hall/lamp']);
  deepEqual(await foundAfter('robot', 'HALL'), ['hall/lamp', 'robot']);
  deepEqual(pulse.find('Hall', false), ['hall/lamp']);
  pulse.stop();
  await browser.act(() => pulse.start());
  deepEqual(await foundAfter('other', 'x'), []);
  deepEqual(await foundAfter('robot', 'hall'), ['robot']);
  deepEqual([await foundAfter('robot', '', true), pulse.removals.value], [[], 1]);
});

test('an event stream opens again after an error, and leaves nothing behind', async t => {
  await using browser = new Browser(t);
  const show = () => browser.mount(() => useStream('events', [], () => {}));
  const isDown = await show();
  await browser.emit('error');
  deepEqual([isDown(), browser.streams.size], [true, 0]);
  await browser.tick();
  await browser.emit('open');
  deepEqual([isDown(), browser.streams.size], [false, 1]);
  await browser.unmount();
  equal(browser.streams.size, 0);
  await show();
  await browser.emit('error');
  await browser.unmount();
  equal(browser.timers.size, 0);
});

test('when the broker is back, polled data is loaded again, but not the data of a form', async t => {
  await using browser = new Browser(t);
  // These modules need the document as they load.
  const { useResource } = await import('./resource.ts');
  const { updates } = await import('./updates.ts');
  me.value = { scopes: ['read'] } as unknown as Me;
  const loads = { polled: 0, form: 0 };
  await browser.mount(() => [
    useResource('polled', async () => loads.polled++, 5000),
    useResource('form', async () => loads.form++),
  ]);
  for (const [event, isLost, polled] of [
    ['open', false, 1],
    ['error', true, 1],
    ['open', false, 2],
  ] as const) {
    await browser.emit(event);
    deepEqual([updates.isLost.value, loads], [isLost, { polled, form: 1 }]);
  }
});
