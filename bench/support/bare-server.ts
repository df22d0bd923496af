/** Starts `synced-server.ts`, the lower bound for a Node program that stores messages. */
import { join } from 'node:path';
import { freePort } from '@godwit/testkit/free-port';
import { type RunningBroker, running, scratchFile } from './broker-process.ts';

export async function startBareServer(): Promise<RunningBroker> {
  const port = await freePort();
  const program = join(import.meta.dirname, 'synced-server.ts');
  return running(process.execPath, [program, `${port}`, scratchFile('bare', [])], port);
}
