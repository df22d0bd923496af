/** A thread that sends itself a message each millisecond, and reports the round trips' 99th percentile. */
import { setTimeout as sleep } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { open, publishOf } from './mqtt-load.ts';

let onEcho = (): void => {};
let tripsMs: number[] = [];
const socket = await open(workerData, { filter: 'echo' }, () => onEcho());
parentPort!.on('message', () => {
  parentPort!.postMessage(tripsMs.sort((a, b) => a - b)[Math.floor(tripsMs.length * 0.99)]);
  tripsMs = [];
});
for (;;) {
  const startMs = performance.now();
  await new Promise<void>(resolve => {
    onEcho = resolve;
    socket.write(publishOf('echo', 0));
  });
  tripsMs.push(performance.now() - startMs);
  await sleep(1);
}
