/** Starts a server with several homes on threads, in the folder of a site. */
import { readConfig } from '@godwit/server';
import { type RunningServer, startServer } from '@godwit/server/threads';
import type { Site } from './site.ts';

export const threadsMissing: string | false = process.platform !== 'linux' && 'threads need Linux';

export async function startHomes(
  site: Site,
  toml: string,
): Promise<RunningServer & AsyncDisposable> {
  const file = site.write('homes.toml', `[threads]\nhomes = 2\n[[listeners]]\nport = 0\n${toml}`);
  const loaded = await readConfig({ file, set: ['admin.port=0', 'limits.loopDelayMaxMs=0'] });
  const server = await startServer(loaded, { write() {} });
  return Object.assign(server, { [Symbol.asyncDispose]: () => server.close() });
}
