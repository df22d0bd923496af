/**
 * Loaded into a node before its own code. On SIGUSR2 it collects the garbage and prints its memory.
 * In a trial with devices, it also prints each long turn of the event loop.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { systemClock } from '@godwit/runtime';

const longTurnMs = 100;
let last = times();

/** The wall time and this thread's processor time, in milliseconds. */
function times(): [number, number] {
  const { user, system } = process.threadCpuUsage();
  return [systemClock.wallMs(), Math.round((user + system) / 1000)];
}

function watchTurns(): void {
  const now = times();
  const [wallMs, cpuMs] = [now[0] - last[0], now[1] - last[1]];
  if (wallMs >= longTurnMs) console.log(`long turn: ${last[0]} ${wallMs} ${cpuMs}`);
  last = now;
  // Unlike a timer of the clock, this one lets a command end.
  AbortSignal.timeout(20).addEventListener('abort', watchTurns, { once: true });
}

if (Number(process.env.DEVICES) > 0) watchTurns();

process.on('SIGUSR2', () => {
  setFlagsFromString('--expose-gc');
  // The buffers that one collection frees are counted until the next.
  runInNewContext('gc(); gc()');
  const { heapUsed, arrayBuffers, rss } = process.memoryUsage();
  console.log(`memory probe: ${heapUsed} ${arrayBuffers} ${rss}`);
  last = times();
});
