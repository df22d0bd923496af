/** Programs on the entry for MQTT.js call back from `end` and exit by themselves, in every state. */
import { equal } from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createServer } from 'node:net';
import { suite, type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { Fixture } from '@godwit/testkit/fixture';
import { suiteMs } from '../support/inbox.ts';
import { listenLocally } from '../support/listen-locally.ts';

const run = promisify(execFile);

/** What a server answers to the first bytes that it reads. Afterwards it is silent. */
const answers = {
  nothing: [],
  connack: [0x20, 2, 0, 0],
  connackOfVersion5: [0x20, 3, 0, 0, 0],
} as const;

/** Runs `body` in a process that has `mqtt`, `url(scheme)` and `ended`, and returns its output. */
async function printed(t: TestContext, answer: readonly number[], body: string): Promise<string> {
  const server = createServer(socket => {
    socket.on('error', () => socket.destroy());
    socket.once('data', () => socket.write(Uint8Array.from(answer)));
  });
  const port = await listenLocally(new Fixture(t), server);
  const program = `import mqtt from '@godwit/client/mqttjs';
    const url = (scheme = 'mqtt') => scheme + '://127.0.0.1:${port}';
    const ended = error => console.log('ended', error?.name ?? 'well');
    ${body}`;
  const args = ['--conditions=godwit-source', '--input-type=module', '--eval', program];
  const { stdout } = await run(process.execPath, args, {
    cwd: import.meta.dirname,
    timeout: 300_000,
  });
  return stdout.trim();
}

suite('a program ends', { timeout: suiteMs, concurrency: 2 }, () => {
  test('while a TLS or WebSocket handshake gets no answer', async t => {
    const body = `import { once } from 'node:events';
      import { createServer } from 'node:net';
      // This server does not keep the process alive, but a client's open socket would.
      const silent = createServer({ allowHalfOpen: true }, socket => socket.unref()).unref();
      await once(silent.listen(0, '127.0.0.1'), 'listening');
      for (const scheme of ['mqtts', 'ws', 'wss']) for (const force of [false, true]) {
        const client = mqtt.connect(url(scheme), { port: silent.address().port });
        const [socket] = await once(silent, 'connection');
        await once(socket, 'data');
        await client.endAsync(force);
      }
      ended();`;
    equal(await printed(t, answers.nothing, body), 'ended well');
  });

  test('when handleMessage is stuck and the server has stopped reading', async t => {
    const body = `import { once } from 'node:events';
      import { createServer } from 'node:net';
      import { generate } from 'mqtt-packet';
      const large = Buffer.alloc(17_000_000);
      const message = generate({ cmd: 'publish', topic: 'a', payload: large });
      const deaf = createServer({ pauseOnConnect: true }, socket => {
        socket.unref().on('error', () => {});
        socket.write(Buffer.concat([Buffer.from([${answers.connack}]), message, message]));
      }).unref();
      await once(deaf.listen(0, '127.0.0.1'), 'listening');
      const client = mqtt.connect(url(), { port: deaf.address().port, keepalive: 1 });
      client.handleMessage = () => {};
      let received = 0;
      client.on('packetreceive', ({ cmd }) => {
        // The second message fills the backlog, and reading pauses.
        if (cmd !== 'publish' || ++received < 2) return;
        queueMicrotask(() => client.publish('a', large).publish('a', large).end(ended));
      });`;
    equal(await printed(t, answers.nothing, body), 'ended well');
  });

  for (const method of ['put', 'close']) {
    test(`by force while the store's ${method} never calls back`, async t => {
      const body = `const outgoingStore = new mqtt.Store();
        outgoingStore.${method} = () => {};
        const client = await mqtt.connectAsync(url(), { outgoingStore });
        client.publish('a', 'x', { qos: 1 }).end(ended).end(true, ended);`;
      equal(await printed(t, answers.connack, body), 'ended well\nended well');
    });
  }

  test('with invalid options for DISCONNECT, which the callback hears of', async t => {
    const body = `const client = await mqtt.connectAsync(url(), { protocolVersion: 5 });
      client.end({ properties: { sessionExpiryInterval: 5 } }, ended);`;
    equal(await printed(t, answers.connackOfVersion5, body), 'ended RangeError');
  });

  test("by force in the 'error' listener, without going 'offline' first", async t => {
    const body = `const client = mqtt.connect(url(), { connectTimeout: 1 });
      client.on('offline', () => console.log('offline'));
      client.on('error', () => client.end(true, ended));`;
    equal(await printed(t, answers.nothing, body), 'ended well');
  });
});
