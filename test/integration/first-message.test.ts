/** Does what docs/start/first-message.md says, command by command, and sees what it shows. */
import { equal, ok } from 'node:assert/strict';
import { type ChildProcess, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Broker } from '@godwit/broker';
import { Fixture } from '@godwit/testkit/fixture';
import { launcher } from '@godwit/testkit/internal';
import { listenTcp } from '@godwit/transport/node';
import { skipWhereMissing } from '../support/installed.ts';

const PAGE = new URL('../../docs/start/first-message.md', import.meta.url);
const BLOCK = /^```(sh|text)\n(.*?)^```$/gms;

const missing = spawnSync('mosquitto_sub', ['--help']).error !== undefined;
const skip = skipWhereMissing(missing && 'mosquitto-clients is not installed');

/** A reader's terminals: what was started last, and what it has shown. */
class Terminals extends Fixture {
  /** Replaces `npx godwit pub` and `npx godwit sub`; `$1` is their last word. */
  readonly #client: string;
  readonly #port: number;
  readonly #subscribed: () => Promise<void>;
  readonly #running: ChildProcess[] = [];
  #watched: ChildProcess | undefined;
  #shown = '';

  constructor(client: string, port: number, subscribed: () => Promise<void>) {
    super();
    this.#client = client;
    this.#port = port;
    this.#subscribed = subscribed;
  }

  /** Runs a command: to its end, or, if it has none, until it has subscribed. */
  async type(command: string): Promise<void> {
    const program = command.replace(
      /^npx godwit (pub|sub)/,
      `exec ${this.#client} -p ${this.#port}`,
    );
    ok(program !== command, `neither pub nor sub: ${command}`);
    const started = this.spawn('sh', ['-c', program]).input('');
    const child = started.process;
    const isEndless = /^npx godwit sub/.test(command) && !/ -[EC]\b/.test(command);
    if (/^npx godwit sub/.test(command)) {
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

const clients = [
  ["Godwit's", `"${process.execPath}" "${launcher}" $1`, false],
  ["Mosquitto's", 'mosquitto_$1 -V 5', skip],
] as const;

for (const [name, client, skip] of clients) {
  test(`the first message shows what it says with ${name} clients`, {
    skip,
    timeout: 900_000,
  }, async t => {
    const fixture = new Fixture(t);
    let subscribed = Promise.withResolvers<void>();
    const broker = fixture.own(new Broker({ hooks: { onSubscribe: () => subscribed.resolve() } }));
    const listener = fixture.own(
      await listenTcp({ host: '127.0.0.1', port: 0 }, stream => {
        broker.accept(stream);
      }),
    );
    const terminals = fixture.own(new Terminals(client, listener.port, () => subscribed.promise));
    // The first two blocks start the broker, and shell-examples.test.ts compares them.
    for (const [, kind, content] of readFileSync(PAGE, 'utf8').matchAll(BLOCK).drop(2)) {
      subscribed = Promise.withResolvers();
      if (kind === 'sh') await terminals.type(content.trim());
      else await terminals.expect(content);
    }
  });
}
