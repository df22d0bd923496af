/** Runs commands as a shell would, against a server in this process. */

import { spawnSync } from 'node:child_process';
import { launcher } from '@godwit/testkit/internal';
import { Program } from '@godwit/testkit/program';

export { portOf, ServerSite } from '../../server/src/testing/server-site.ts';
export { launcher };

export function godwit(...args: readonly string[]): Program {
  return new Program(process.execPath, [launcher, ...args]);
}

/** Why tests with this program cannot run, if they cannot; on a CI machine they have to. */
export function lacks(program: string): string | false {
  const isFound = spawnSync(program, ['--help']).error === undefined;
  if (isFound || process.env.CI !== undefined) return false;
  const name = /^mosquitto_[ps]ub$/.test(program)
    ? 'mosquitto-clients'
    : program.replace(/^(mosquitto|systemd).*/, '$1');
  return `${program} is not on the PATH: sudo apt-get install ${name}`;
}
