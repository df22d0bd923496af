/** Starts Debian's Chromium. */
import { type Browser, chromium } from 'playwright-core';
import { debianProgram } from '../../support/install.ts';

export function launchBrowser(): Promise<Browser> {
  debianProgram('chromium');
  return chromium.launch({ executablePath: '/usr/bin/chromium' });
}
