/** The entry of a door thread. */
import { parentPort, workerData } from 'node:worker_threads';
import { dedicateThread, nativeMissing } from '@godwit/transport-linux';
import { Door, type DoorOwner } from './door.ts';
import { Remote } from './thread.ts';

const door = new Door(workerData, {
  log: (...record) => main.tell('log', ...record),
  report: (...report) => main.tell('report', ...report),
});
const main: Remote<DoorOwner> = new Remote(parentPort!, door);
if (nativeMissing() === null) dedicateThread();
