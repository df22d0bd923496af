import { equal } from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { suite, test } from 'node:test';
import { systemClock } from '@godwit/runtime';
import { ServerPool } from './server-pool.ts';

const greetings = {
  'before its greeting': '',
  'in the TLS handshake': 'INFO {"tls_required":true}\r\n',
  'after its greeting': 'INFO {"version":"2.12.0"}\r\n',
};

suite('a closed pool leaves no socket to a server that hangs', { concurrency: true }, () => {
  for (const [moment, greeting] of Object.entries(greetings)) {
    test(moment, async () => {
      await using server = createServer().listen(0, '127.0.0.1');
      await once(server, 'listening');
      const servers = [`nats://127.0.0.1:${(server.address() as AddressInfo).port}`];
      const pool = new ServerPool({ servers, clock: systemClock }, () => {});
      const [socket] = await once(server, 'connection');
      socket.on('error', () => {}).write(greeting);
      await pool.close();
      await new Promise(resolve => socket.resume().on('close', resolve));
      equal(pool.states[0].error, 'timeout');
    });
  }
});
