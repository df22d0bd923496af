/** A broker with its admin API, and requests to it. */
import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';
import type { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { type Server, serve } from './row.ts';

const token = 'the-token-of-a-benchmark-on-loopback';

export async function serveApi(
  fixture: Fixture,
  command: string,
  settings: string[],
): Promise<Server & { readonly adminPort: number }> {
  const adminPort = await freePort();
  const admin = [`admin.port = ${adminPort}`, 'admin.requestsPerSecondMax = 100_000'];
  const tokens = `admin.tokens = [{ name = "a", file = "${fixture.write('token', token)}", scopes = ["read", "write", "access"] }]`;
  return { ...(await serve(fixture, command, [...admin, tokens, ...settings])), adminPort };
}

/** Makes `count` requests, eight at a time. @param bodyOf makes them POSTs */
export async function call(
  port: number,
  path: string,
  count: number,
  bodyOf?: (n: number) => object,
): Promise<number> {
  const agent = new Agent({ keepAlive: true });
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const options = {
    host: '127.0.0.1',
    port,
    path: `/api/v1${path}`,
    agent,
    headers,
    method: bodyOf ? 'POST' : 'GET',
  };
  const callOne = (n: number): Promise<void> =>
    new Promise((resolve, reject) => {
      const sent = request(options, answer => {
        void text(answer).then(body =>
          answer.statusCode === 200 ? resolve() : reject(new Error(body)),
        );
      });
      sent.on('error', reject).end(bodyOf && JSON.stringify(bodyOf(n)));
    });
  const numbers = Array(count).keys();
  await Promise.all(
    Array.from({ length: 8 }, async () => {
      for (const n of numbers) await callOne(n);
    }),
  );
  agent.destroy();
  return count;
}

export async function read<T>(port: number, path: string): Promise<T> {
  const headers = { authorization: `Bearer ${token}` };
  return (await (await fetch(`http://127.0.0.1:${port}/api/v1${path}`, { headers })).json()) as T;
}
