/** A built broker in an imitated container, whose peak of memory a test can check. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { TestContext } from 'node:test';
import type { Fixture } from '@godwit/testkit/fixture';
import { serveCommand } from '../command/serve-command.ts';
import { containerEnvironment } from './container.ts';
import type { SmallBroker } from './trial.ts';

/** Starts the built command as if it were installed, because loading the sources takes memory. */
export async function serve(t: TestContext, fixture: Fixture, mib: number): Promise<SmallBroker> {
  const bin = new URL('../../../packages/cli/bin/godwit.js', import.meta.url);
  const text = readFileSync(bin, 'utf8')
    .replace('@godwit/runtime/launcher', name => import.meta.resolve(name))
    .replace('../dist/main.js', path => new URL(path, bin).href);
  const program = await serveCommand(fixture, ['-c', 'godwit.toml'], {
    command: fixture.write('bin/godwit.mjs', text),
    cwd: fixture.folder,
    env: containerEnvironment(fixture.folder, mib),
    lifeMs: 0,
  });
  const adminUrl = await program.adminUrl();
  const kib = (name: string): number =>
    Number(
      readFileSync(`/proc/${program.process.pid}/status`, 'utf8').match(`${name}:\\s*(\\d+)`)![1],
    );
  // The kernel may evict files after the peak, which must not count as the broker's own memory.
  const filesKib = kib('RssFile');
  return {
    adminUrl,
    urls: Array.from(program.output.matchAll(/listening on (\S+)\n/g), ([, url]) => url),
    ended: new Promise((_, fail) =>
      program.process.on('close', () => fail(new Error(program.output))),
    ),
    // The kernel's peak of resident memory, less the mapped files, which it can evict.
    checkPeak() {
      const peakMib = Math.round((kib('VmHWM') - Math.max(filesKib, kib('RssFile'))) / 1024);
      t.diagnostic(`${peakMib} MiB at most`);
      assert(peakMib < mib, `the broker took ${peakMib} MiB`);
    },
    kill: () => program.stop('SIGKILL'),
  };
}
