/** Loaded into a node before its own code. On SIGUSR2 it collects the garbage and prints its memory. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

process.on('SIGUSR2', () => {
  setFlagsFromString('--expose-gc');
  // The buffers that one collection frees are counted until the next.
  runInNewContext('gc(); gc()');
  const { heapUsed, arrayBuffers, rss } = process.memoryUsage();
  console.log(`memory probe: ${heapUsed} ${arrayBuffers} ${rss}`);
});
