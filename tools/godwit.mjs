#!/usr/bin/env node
/** The root package's command: runs the sources in a checkout, and the build in a git install. */
import { existsSync } from 'node:fs';

const inCheckout = new URL('../packages/cli/bin/godwit.js', import.meta.url);
const built = new URL('../dist/godwit/bin/godwit.js', import.meta.url);

await import((existsSync(inCheckout) ? inCheckout : built).href);
