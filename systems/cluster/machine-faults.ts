/**
 * Loaded into a node before its own code. `CLOCK_LEAD_MS` sets its clock wrong, and its disk stops
 * answering writes once it gets SIGUSR2.
 */
import { open } from 'node:fs/promises';
import { systemClock } from '@godwit/runtime';

const leadMs = Number(process.env.CLOCK_LEAD_MS ?? 0);
const { wallMs } = systemClock;
systemClock.wallMs = () => wallMs() + leadMs;

const file = await open(import.meta.filename);
await file.close();
process.on('SIGUSR2', () => {
  Object.getPrototypeOf(file).write = () => new Promise(() => {});
});
