/** The checks of the sources: format, types, the client's API, lint and dead code. */
import { exec } from 'node:child_process';
import { promisify } from 'node:util';
import type { Report } from './report.ts';
import { root } from './stages.ts';

/** The checks after `types` read the declarations that it writes. */
export const checks: readonly (readonly [name: string, command: string])[] = [
  ['format and lint', 'biome ci --colors=off --error-on-warnings'],
  ['types', 'tsc -b'],
  ["the client's API", 'node tools/client-api.ts --check'],
  ['lint with types', 'oxlint'],
  ['dead code', 'knip --no-config-hints'],
];

const hangMs = 600_000;

export async function runChecks(report: Report): Promise<void> {
  for (const [name, command] of checks) {
    await report.follow(`check: ${name}`, async onEvent => {
      const options = { cwd: root, timeout: hangMs, maxBuffer: 64 * 1024 ** 2 };
      await promisify(exec)(command, options).catch(({ stdout, stderr, killed }) => {
        const hang = killed ? `hangs: no end after ${hangMs / 1000} s` : '';
        onEvent({ type: 'failed', title: command, reason: `${stdout}${stderr}${hang}`.trimEnd() });
      });
    });
  }
}
