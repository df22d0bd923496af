/** `godwit serve` in a process of its own. */

import type { Fixture } from '@godwit/testkit/fixture';
import { launcher } from '@godwit/testkit/internal';
import type { Program, ProgramOptions } from '@godwit/testkit/program';

export interface Serving extends Program {
  /** The URL of the first listener. */
  readonly url: string;
  /** Resolves with the URL of the admin port, which the configuration must have. */
  adminUrl(): Promise<string>;
}

interface ServeOptions extends ProgramOptions {
  /** The command's file. Default: the one that the test run has chosen. */
  readonly command?: string;
}

/** Resolves when the server listens. The fixture kills it. @param args follow `serve` */
export async function serveCommand(
  fixture: Fixture,
  args: readonly string[],
  { command = launcher, ...options }: ServeOptions = {},
): Promise<Serving> {
  const program = fixture.spawn(process.execPath, [command, 'serve', ...args], options);
  return Object.assign(program, {
    url: await program.says(/listening on (\S+)\n/),
    adminUrl: () => program.says(/administered at (\S+)\n/),
  });
}
