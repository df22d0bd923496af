/**
 * Upgrades a cluster from an older version to this one and rolls it back, under load.
 *
 *     npm run trials:upgrade -- REVISION | CHECKOUT [trial…]
 *
 * `rolling-restart` has log servers of its own. `machines-upgrade` needs a version with
 * `godwit cluster init`.
 */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { cachedFolder } from '../../support/install.ts';
import { runIsolated } from './isolated.ts';
import { trialProgram } from './trials.ts';

function installRevision(revision: string): string {
  const commit = execFileSync('git', ['rev-parse', '--verify', revision]).toString().trim();
  return cachedFolder(['godwit', commit], cwd => {
    const input = execFileSync('git', ['archive', commit], { maxBuffer: 1e9 });
    execFileSync('tar', ['-x'], { cwd, input });
    execFileSync('npm', ['ci', '--ignore-scripts', '--prefer-offline', '--no-audit'], { cwd });
  });
}

const [source, ...names] = process.argv.slice(2);
if (source === undefined)
  throw new Error('name a git revision, or a checkout after its npm install');
const isCheckout = existsSync(join(source, 'package.json'));
process.env.PREVIOUS_CHECKOUT = isCheckout ? resolve(source) : installRevision(source);
for (const name of names.length > 0 ? names : ['rolling-restart', 'machines-upgrade']) {
  const code = await runIsolated(trialProgram, [name], text => process.stdout.write(text));
  console.log(`${code === 0 ? 'passed' : 'FAILED'}: ${name}`);
  if (code !== 0) process.exitCode = 1;
}
