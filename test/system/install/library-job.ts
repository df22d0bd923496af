/** Uses each part of the archive `@godwit/broker` in a project that has installed nothing else. */
import { equal, rejects } from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

const root = join(import.meta.dirname, '../../..');

const program = `import { writeFileSync } from 'node:fs';
import { Broker } from '@godwit/broker';
import { AuthenticatorChain, Gate, PasswordAuthenticator } from '@godwit/broker/auth';
import '@godwit/broker/auth/jwt';
import '@godwit/broker/auth/ldap';
import '@godwit/broker/protocol';
import { openEngine } from '@godwit/broker/storage-local';
import { createTestBroker } from '@godwit/broker/testing';
import { connectUrl } from '@godwit/broker/transport/node';

async function main(): Promise<void> {
  // A bcrypt hash is checked on a thread, which loads a file of its own.
  writeFileSync('users', 'ada:$2b$04$/XCLhcrGNbC9xhzswCZwueA.c0O11gICmcGEgMIxfVXy685VtF6IW');
  const authenticator = await PasswordAuthenticator.open('users', new Gate({ runningMax: 1, waitingMax: 1 }));
  const chain = new AuthenticatorChain({ links: [{ authenticator }], allowsAnonymous: () => false, timeoutMs: 120_000 });
  const broker = await createTestBroker({
    engine: await openEngine('data'),
    hooks: { authenticate: async request => (await chain.decide(request)).answer },
  });
  const { url } = await broker.listen('ws://127.0.0.1:0/mqtt');
  (await connectUrl(new URL(url))).destroy();
  const client = await broker.connect({ credentials: { username: 'ada', password: 'engine' } });
  await client.publish('lamp', 'on', { qos: 1, retain: true });
  console.log((await broker.received('lamp')).text(), broker instanceof Broker);
  await client.close();
  await broker.close();
}
void main();
`;

export async function checkLibrary(cwd: string): Promise<void> {
  const node = async (...args: string[]): Promise<string> =>
    (await promisify(execFile)(process.execPath, args, { cwd })).stdout.trim();
  const [, example] = /```ts\n(.*?)```/s.exec(readFileSync(join(root, 'README.md'), 'utf8'))!;
  const files = { 'hello.mts': example, 'job.mts': program, 'job.cts': program };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  const tsc = join(root, 'node_modules/typescript/bin/tsc');
  const types = ['--types', 'node', '--typeRoots', join(root, 'node_modules/@types')];
  await node(tsc, '--strict', '--module', 'nodenext', ...types, ...Object.keys(files));
  equal(await node('hello.mts'), 'Hello, Godwit');
  equal(await node('job.mjs'), 'on true');
  // With this flag, Node loads the CommonJS copy, as Jest does.
  equal(await node('--no-experimental-require-module', 'job.cjs'), 'on true');
}

const inMemory = `import { deepEqual, rejects } from 'node:assert/strict';
const builtIns = [globalThis, Promise, Map, Symbol, Object.getPrototypeOf(Object.getPrototypeOf([].values()))];
const names = () => builtIns.map(Object.getOwnPropertyNames);
const before = names();
const { createTestBroker } = await import('@godwit/broker/testing');
const broker = await createTestBroker({ hooks: { authorizeSubscribe: async () => true } });
const options = { clientId: 'lamp', session: { cleanStart: false, expiryMs: 60_000 } };
const first = await broker.connect(options);
await first.subscribe('lamp', { qos: 1 });
await first.close();
broker.publish('lamp', 'on', { qos: 1 });
const next = await broker.connect(options);
for await (const message of await next.subscribe('lamp', { qos: 1 })) {
  console.log(message.text());
  message.ack();
  break;
}
await broker.close();
const { argon2Hash } = await import('@godwit/broker/auth');
await rejects(argon2Hash('x'), /An argon2id hash needs Node 24.7 or later/);
deepEqual(names(), before);
`;

/** Runs the programs that {@link checkLibrary} has compiled on a Node before version 24. */
export async function checkLibraryOn(
  node: string,
  cwd: string,
  hasStorage: boolean,
): Promise<void> {
  const run = async (file: string): Promise<string> => {
    const args = ['--disable-warning=ExperimentalWarning', file];
    const { stdout, stderr } = await promisify(execFile)(node, args, { cwd });
    return (stdout + stderr).trim();
  };
  writeFileSync(join(cwd, 'in-memory.mjs'), inMemory);
  equal(await run('hello.mjs'), 'Hello, Godwit');
  equal(await run('in-memory.mjs'), 'on');
  for (const job of ['job.mjs', 'job.cjs']) {
    if (hasStorage) equal(await run(job), 'on true');
    else {
      await rejects(run(job), /Storage on disk needs Node 22\.15 or later, and this is v20/);
      const text = readFileSync(join(cwd, job), 'utf8').replace(/engine: await .*/, '');
      writeFileSync(join(cwd, `memory-${job}`), text);
      equal(await run(`memory-${job}`), 'on true');
    }
  }
}
