/** Graceful shutdown: clients are notified and redirected, and no message is lost. */

import { match } from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { Client } from '@godwit/client';
import { connect } from '@godwit/client/node';
import { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { Program } from '@godwit/testkit/program';
import { serveCommand } from '../support/command/serve-command.ts';
import { skipWhereMissing } from '../support/installed.ts';
import { mosquittoClients } from '../support/mosquitto-clients.ts';

const messages = 2_000;
/** Messages that a publisher has under way at a time. */
const pendingMax = 50;

/** A server as people run it, once it listens. */
function serve(fixture: Fixture, port: number, ...options: string[]): Promise<Program> {
  return serveCommand(fixture, ['--port', String(port), ...options]);
}

/** The message numbers received by any subscriber. */
class Arrivals {
  readonly #numbers = new Set<number>();
  readonly #all = Promise.withResolvers<void>();

  /** Resolves when every number has arrived. */
  get all(): Promise<void> {
    return this.#all.promise;
  }

  /** Has mosquitto_sub subscribe at a port of this machine. */
  async at(fixture: Fixture, port: number, ...options: string[]): Promise<Program> {
    const args = ['-p', `${port}`, '-q', '1', '-t', 'load', '-d', '-F', '> %p', ...options];
    const program = Program.writingLines('mosquitto_sub', args, line => {
      if (!line.startsWith('> ')) return false;
      this.#numbers.add(Number(line.slice(2)));
      if (this.#numbers.size === messages) this.#all.resolve();
      return true;
    });
    fixture.own(program);
    await program.line(/^Subscribed /);
    return program;
  }
}

/** Publishes the numbers up to `messages`, and calls `onHalf` in the midst of it. */
async function publishAll(client: Client, onHalf: () => void): Promise<void> {
  let next = 0;
  const publishNext = async (): Promise<void> => {
    if (next === messages) return;
    if (next === messages / 2) onHalf();
    const number = next;
    next += 1;
    await client.publish('load', String(number), { qos: 1 });
    await publishNext();
  };
  await Promise.all(Array.from({ length: pendingMax }, publishNext));
}

const skip = skipWhereMissing(mosquittoClients.missing);

suite('a server that is told to stop', { skip, timeout: 900_000 }, () => {
  test('has its clients go on at another server, and loses nothing that it took', async t => {
    const fixture = new Fixture(t);
    const [here, there] = [await freePort(), await freePort()];
    const reference = `shutdown.serverReference=127.0.0.1:${there}`;
    const first = await serve(fixture, here, '--set', reference);
    await serve(fixture, there);
    const arrivals = new Arrivals();
    const left = await arrivals.at(fixture, here, '-V', '5');
    await arrivals.at(fixture, there, '-V', '5');
    await using client = await connect(`mqtt://127.0.0.1:${here}`);
    await publishAll(client, () => void first.stop('SIGTERM'));
    match(String(await first.ended), /ended \(0\)/);
    await left.line(/^Received DISCONNECT \(156\)/);
    await arrivals.all;
  });

  test('comes back with the sessions of those who wait for it', async t => {
    const fixture = new Fixture(t);
    const port = await freePort();
    const options = ['--data-dir', fixture.path('data')];
    const first = await serve(fixture, port, ...options);
    const arrivals = new Arrivals();
    await arrivals.at(fixture, port, '-V', '311', '-c', '-i', 'reader');
    await using client = await connect(`mqtt://127.0.0.1:${port}`, {
      reconnect: { minMs: 10, maxMs: 100 },
    });
    let second: Promise<Program> | undefined;
    await publishAll(client, () => {
      second = first.stop('SIGTERM').then(() => serve(fixture, port, ...options));
    });
    await second;
    await arrivals.all;
  });
});
