/** Starts `synced-server.ts`, the lower bound for a Node program that stores messages. */
import { join } from 'node:path';
import { freePort } from '@godwit/testkit/free-port';
import { type RunningBroker, running, scratchFile } from './broker-process.ts';

/** @param paceMs the messages of this time share one write */
export async function startBareServer(paceMs?: number): Promise<RunningBroker> {
  const port = await freePort();
  const program = join(import.meta.dirname, 'synced-server.ts');
  const pace = paceMs === undefined ? [] : [`${paceMs}`];
  return running(process.execPath, [program, `${port}`, scratchFile('bare', []), ...pace], port);
}
