/**
 * Finds a nats-server that is new enough for a cluster. Debian's stable releases have none, so the
 * package of Debian sid is unpacked into the cache folder; nothing is installed system-wide.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { cachedFolder } from '../../support/install.ts';

/** Returns the path of the program: `NATS_SERVER` if set. */
export function natsProgram(): string {
  if (process.env.NATS_SERVER) return process.env.NATS_SERVER;
  const folder = cachedFolder(['nats-server/sid'], unpack);
  return ['sbin', 'bin'].map(bin => join(folder, 'usr', bin, 'nats-server')).find(existsSync)!;
}

function unpack(folder: string): void {
  const apt = (...args: string[]): string =>
    execFileSync('apt-get', args, { cwd: folder, encoding: 'utf8', stdio: 'pipe' });
  const mirror = apt('indextargets', '--no-release-info', '--format', '$(REPO_URI)')
    .split('\n')
    .find(uri => /debian/.test(uri) && !/security/.test(uri));
  if (mirror === undefined) throw new Error('APT knows no Debian mirror; set NATS_SERVER');
  const state = join(folder, 'apt');
  mkdirSync(join(state, 'lists', 'partial'), { recursive: true });
  writeFileSync(join(state, 'sources.list'), `deb ${mirror} sid main\n`);
  const options = [
    `Dir::State::lists=${join(state, 'lists')}`,
    `Dir::Cache=${state}`,
    `Dir::Etc::sourcelist=${join(state, 'sources.list')}`,
    'Dir::Etc::sourceparts=-',
  ].flatMap(option => ['-o', option]);
  apt(...options, 'update');
  apt(...options, 'download', 'nats-server/sid');
  const archive = readdirSync(folder).find(name => name.endsWith('.deb'))!;
  execFileSync('dpkg', ['-x', join(folder, archive), folder]);
  rmSync(state, { recursive: true });
}
