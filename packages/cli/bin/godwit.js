#!/usr/bin/env node
/** The command `godwit`. */
import { launch } from '@godwit/runtime/launcher';

/**
 * Heap sizes in MiB. A young-generation collection pauses the process to copy survivors, and when
 * thousands of clients connect nearly everything survives, so keep that space small. Without a
 * minimum old space, V8 would run a full collection after every 12 MiB of buffers: five times a
 * second with a data directory.
 */
const serverOptions = ['--max-semi-space-size=4', '--initial-old-space-size=64'];

await launch(
  import.meta.url,
  {
    source: () => import('../src/main.ts'),
    built: () => import('../dist/main.js'),
    isService: process.argv[2] === 'serve',
    loadsData: process.argv[2] === 'store',
  },
  process.argv[2] === 'serve' ? serverOptions : [],
);
