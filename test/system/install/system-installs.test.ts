/**
 * The folder for systemd and the image's file tree. No container runs: the
 * Dockerfile's variables, command and health check are applied to the folder that it copies.
 */

import { equal, ok, rejects } from 'node:assert/strict';
import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import { connect } from '@godwit/client/node';
import { Fixture } from '@godwit/testkit/fixture';
import type { Program } from '@godwit/testkit/program';
import { assemble } from '../../../tools/distribution/assemble.ts';
import { readManifest } from '../../../tools/distribution/workspace.ts';
import { checkMainJob } from './main-job.ts';
import { listening, root, Shell } from './shell.ts';

const fixture = new Fixture({ after });
const { folder } = fixture;
const godwit = join(folder, 'godwit');
const dockerfile = readFileSync(join(root, 'distribution/Dockerfile'), 'utf8');
const [, healthCheck] = /^ +CMD (.*)/m.exec(dockerfile)!;
const imageCommand: string[] = [godwit, ...JSON.parse(/^CMD (.*)/m.exec(dockerfile)![1])];
const open = { GODWIT__AUTH__ALLOW_ANONYMOUS: 'always' };

before(async () => {
  await assemble(join(folder, 'opt'));
  symlinkSync(join(folder, 'opt/node_modules/godwit/bin/godwit.js'), godwit);
});

/** A shell with the image's variables and a `/dev/shm` of its own. */
function container(variables: NodeJS.ProcessEnv = {}): Shell {
  const home = fixture.own(new Fixture()).folder;
  const lines = dockerfile.replaceAll('/dev/shm', home).matchAll(/^ENV (\w+)=(.*)/gm);
  return new Shell(home, undefined, {
    ...Object.fromEntries(lines.map(line => line.slice(1))),
    ...variables,
  });
}

function start(shell: Shell, ...args: string[]): Program {
  const local = ['--host', '127.0.0.1', '--port', '0', '--data-dir', 'data'];
  return shell.start([...imageCommand, ...local, ...args]);
}

suite('installed for a system', { concurrency: 2, timeout: 900_000 }, () => {
  test('the folder for systemd', () => checkMainJob(new Shell(join(folder, 'systemd')), [godwit]));

  test('the image', () => checkMainJob(container(open), [godwit], imageCommand));

  test('every package of the command loads, with its optional libraries', async () => {
    const names = new Set(['godwit']);
    for (const name of names) {
      if (!name.includes('godwit') || name === '@godwit/client') continue;
      const { dependencies, peerDependencies } = readManifest(join(root, 'node_modules', name));
      for (const needed of Object.keys({ ...dependencies, ...peerDependencies })) names.add(needed);
    }
    for (const name of ['@godwit/telemetry', '@godwit/cluster-nats', 'pg']) ok(names.has(name));
    const program = `for (const name of ${JSON.stringify([...names])}) await import(name);`;
    await new Shell(join(folder, 'opt')).run('node', '--eval', program);
  });

  test('the image refuses local clients, and its log says how to add a user', async () => {
    const shell = container();
    await using closed = start(shell);
    await rejects(connect(await closed.says(listening)), { reasonCode: 0x87 });
    const hint = await closed.says(/(To add the first user.*)\n/);
    const users = join(shell.folder, 'users');
    await shell.run(godwit, 'passwd', '-c', '-b', users, 'ada', 'secret');
    const variables = hint.replaceAll('/etc/godwit/users', users).matchAll(/(GODWIT__\w+)=(\S+)/g);
    await using broker = start(container(Object.fromEntries(variables.map(pair => pair.slice(1)))));
    const url = await broker.says(listening);
    await rejects(connect(url), { reasonCode: 0x87 });
    await using _ada = await connect(url, { credentials: { username: 'ada', password: 'secret' } });
  });

  test('the health check passes on a full broker, and fails while it hangs', async () => {
    const shell = container(open);
    await rejects(shell.run('sh', '-c', healthCheck));
    await using broker = start(shell, '--set', 'limits.connectionsMax=1');
    await using _only = await connect(await broker.says(listening));
    await rejects(connect(await broker.says(listening)));
    await shell.run('sh', '-c', healthCheck);
    broker.kill('SIGSTOP');
    // Ages the heartbeat instead of waiting for 30 seconds.
    await shell.run('touch', '-d', '-31 seconds', shell.env.GODWIT_HEARTBEAT_FILE!);
    await rejects(shell.run('sh', '-c', healthCheck));
    broker.kill('SIGCONT');
    await shell.run('timeout', '60', 'sh', '-c', `until ${healthCheck}; do :; done`);
  });

  test('the health check passes behind the PROXY protocol', async () => {
    const shell = container(open);
    await using broker = start(shell, '--set', 'listeners.0.proxyProtocol.0=127.0.0.1');
    await rejects(connect(await broker.says(listening)));
    equal(await shell.run('sh', '-c', healthCheck), '');
  });
});
