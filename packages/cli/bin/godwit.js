#!/usr/bin/env node
/** The command `godwit`. */
import { launch } from '@godwit/runtime/launcher';

/**
 * What has survived one collection of young objects is moved in the next, while everybody waits. When
 * thousands of clients come that is nearly everything, so there is not to be much of it. The old ones
 * are few: without a least size of their own, V8 would look through them each time that 12 MiB of
 * buffers were made, which with a data directory was five times a second. Both in MiB.
 */
const serverOptions = ['--max-semi-space-size=4', '--initial-old-space-size=64'];

await launch(
  import.meta.url,
  {
    source: () => import('../src/main.ts'),
    built: () => import('../dist/main.js'),
    isService: process.argv[2] === 'serve',
  },
  process.argv[2] === 'serve' ? serverOptions : [],
);
