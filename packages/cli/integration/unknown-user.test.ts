/** Commands of a user who has neither HOME nor a line in /etc/passwd, as under `kubectl exec`. */
import { match } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { defaultConfig } from '@godwit/server';
import { launcher, ServerSite } from './harness.ts';

const user = '--map-user=54321';
const skip = spawnSync('unshare', [user, 'true']).status !== 0 && 'needs namespaces';

test('only the commands that need a home folder fail, and they say why', { skip }, async t => {
  const fixture = new ServerSite(t);
  const server = await fixture.serveConfig({ admin: { ...defaultConfig.admin, port: 0 } });
  const env = { HOME: undefined, XDG_CONFIG_HOME: undefined };
  for (const [command, expected] of [
    [`ctl status --json --url ${server.adminUrl}`, /"version"/],
    ['ctl logout', /set the variable HOME/],
    ['config check ~/godwit.toml', /set the variable HOME/],
  ] as const) {
    const args = [user, process.execPath, launcher, ...command.split(' ')];
    const { stdout, stderr } = await fixture.spawn('unshare', args, { env }).outcome;
    match(stdout + stderr, expected);
  }
});
