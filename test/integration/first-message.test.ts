/** Does what docs/start/first-message.md says, command by command, and sees what it shows. */
import { equal, ok } from 'node:assert/strict';
import { type ChildProcess, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { suite, test } from 'node:test';
import { Broker } from '@godwit/broker';
import { Fixture } from '@godwit/testkit/fixture';
import { listenTcp } from '@godwit/transport/node';
import { skipWhereMissing } from '../support/installed.ts';

const PAGE = new URL('../../docs/start/first-message.md', import.meta.url);
const BLOCK = /^```(sh|text)\n(.*?)^```$/gms;

const missing = spawnSync('mosquitto_sub', ['--help']).error !== undefined;
const skip = skipWhereMissing(missing && 'mosquitto-clients is not installed');

/** A reader's terminals: what was started last, and what it has shown. */
class Terminals extends Fixture {
  readonly #port: number;
  readonly #subscribed: () => Promise<void>;
  readonly #running: ChildProcess[] = [];
  #watched: ChildProcess | undefined;
  #shown = '';

  constructor(port: number, subscribed: () => Promise<void>) {
    super();
    this.#port = port;
    this.#subscribed = subscribed;
  }

  /** Runs a command: to its end, or, if it has none, until it has subscribed. */
  async type(command: string): Promise<void> {
    if (command === 'npm start') return;
    const program = command.replace(/^mosquitto_\w+/, `exec $& -p ${this.#port}`);
    ok(program !== command, `not a command of Mosquitto's: ${command}`);
    const started = this.spawn('sh', ['-c', program]).input('');
    const child = started.process;
    const isEndless = /^mosquitto_sub/.test(command) && !/ -[EC]\b/.test(command);
    if (/^mosquitto_sub/.test(command)) {
      this.#shown = '';
      this.#watched = child;
    }
    child.stdout.on('data', chunk => {
      // The page shows one terminal at a time, though the others go on.
      if (child === this.#watched) this.#shown += chunk;
      child.emit('shown');
    });
    if (isEndless) {
      this.#running.push(child);
      await this.#subscribed();
    } else {
      const { code, stderr } = await started.outcome;
      equal(code, 0, `${command}\n${stderr}`);
    }
  }

  /** Waits for output as long as `text`, then compares the two. */
  async expect(text: string): Promise<void> {
    const child = this.#running.at(-1);
    while (this.#shown.length < text.length && child !== undefined) await once(child, 'shown');
    equal(this.#shown, text);
  }
}

suite('docs/start/first-message.md', { skip }, () => {
  test('its commands show what it says', { timeout: 900_000 }, async t => {
    const fixture = new Fixture(t);
    let subscribed = Promise.withResolvers<void>();
    const broker = fixture.own(new Broker({ hooks: { onSubscribe: () => subscribed.resolve() } }));
    const listener = fixture.own(
      await listenTcp({ host: '127.0.0.1', port: 0 }, stream => {
        broker.accept(stream);
      }),
    );
    const terminals = fixture.own(new Terminals(listener.port, () => subscribed.promise));
    for (const [, kind, content] of readFileSync(PAGE, 'utf8').matchAll(BLOCK)) {
      subscribed = Promise.withResolvers();
      if (kind === 'sh') await terminals.type(content.trim());
      else await terminals.expect(content);
    }
  });
});
