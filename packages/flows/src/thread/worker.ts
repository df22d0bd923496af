/** The entry of the thread that runs all flows. Closing a run's channel says that the run has ended. */
import { type MessagePort, parentPort } from 'node:worker_threads';
import { systemClock } from '@godwit/runtime';
import type { FlowJob } from '../run/flow-port.ts';
import { localRunner } from '../run/run-flow.ts';
import { callThrough } from './port-calls.ts';

const run = localRunner(systemClock);

parentPort!.on('message', async ({ job, channel }: { job: FlowJob; channel: MessagePort }) => {
  const { port, stop } = callThrough(channel);
  await run(job, port, stop);
  channel.close();
});
