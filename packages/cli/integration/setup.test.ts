/** `godwit setup` when it is stopped halfway, and when its port is not to be had. */
import { deepEqual, equal, match } from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { Server } from 'node:net';
import { test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { Program } from '@godwit/testkit/program';
import { portWarning } from '../src/setup/ports.ts';
import { godwit, launcher, portOf, ServerSite } from './harness.ts';

const setup = 'setup --no-service --reach local --no-user --tls own'.split(' ');

for (const [signal, exitCode] of Object.entries({ SIGINT: 130, SIGTERM: 143 })) {
  test(`${signal} undoes a setup that has written its files`, async t => {
    const site = new Fixture(t);
    // A signal from this test's process could come after setup has ended.
    const stopper = site.write(
      'stopper.cjs',
      `const write = process.stdout.write.bind(process.stdout);
      process.stdout.write = (text, ...rest) => {
        if (/^Wrote/.test(text)) process.kill(process.pid, '${signal}');
        return write(text, ...rest);
      };`,
    );
    const args = [launcher, ...setup, '--dir', site.folder];
    const env = { NODE_OPTIONS: `--require "${stopper}"` };
    const { code, stderr } = await site.own(new Program(process.execPath, args, { env })).outcome;
    deepEqual(readdirSync(site.folder), ['stopper.cjs']);
    match(stderr, new RegExp(`stopped by ${signal}; setup has undone its changes`));
    equal(code, exitCode);
  });
}

test('setup succeeds, and warns only of the port that another program has', async t => {
  const site = new ServerSite(t);
  const taken = portOf(await site.serveConfig());
  const ports = ['--port', `${await freePort()}`, '--plain', taken];
  const output = await site.own(godwit(...setup, '--dir', site.folder, ...ports)).finish();
  deepEqual(output.match(/Warning: [^;]*/g), [`Warning: port ${taken} is in use`]);
});

test('a port that needs privileges gets a warning', async t => {
  t.mock.method(Server.prototype, 'listen', function (this: Server) {
    this.emit('error', { code: 'EACCES' });
  });
  match((await portWarning(443))!, /may not listen on port 443/);
});

test('setup refuses an existing configuration before it waits for a password', async t => {
  const site = new Fixture(t);
  site.write('godwit.toml', 'log.level = "warn"\n');
  const args = [...setup.filter(word => word !== '--no-user'), '--user=ada', '--dir', site.folder];
  match((await site.own(godwit(...args)).outcome).stderr, /godwit.toml exists; --replace/);
});
