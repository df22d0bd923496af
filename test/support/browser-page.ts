/**
 * A page in Debian's Chromium with our client, bundled by esbuild, as the global `mqtt`. Collects
 * page errors.
 */
import { createServer, type ServerResponse } from 'node:http';
import { Fixture } from '@godwit/testkit/fixture';
import { build, stop as stopEsbuild } from 'esbuild';
import { type BrowserContext, chromium, type Page } from 'playwright-core';
import { assembleClient } from '../../tools/distribution/client-package.ts';
import { isInstalled } from './installed.ts';
import { listenLocally } from './listen-locally.ts';

/** A browser global, for the functions that `evaluate` runs in the page. */
declare const XMLHttpRequest: new () => {
  open(method: string, url: string, isAsynchronous: boolean): void;
  send(): void;
};

const host = '127.0.0.1';
/** The path of chromium on Debian. */
const executablePath = '/usr/bin/chromium';

export const chromiumMissing = isInstalled('test', '-x', executablePath)
  ? false
  : 'chromium is not installed';

/** The published client, with SCRAM and its store, as a script that sets the global `mqtt`. */
async function bundledClient(): Promise<string> {
  await using fixture = new Fixture();
  fixture.defer(stopEsbuild);
  await assembleClient(fixture.path('node_modules/@godwit/client'));
  const { outputFiles } = await build({
    stdin: {
      contents: `export * from '@godwit/client';
        export * from '@godwit/client/indexed-db';
        export * as mqttjs from '@godwit/client/mqttjs-page';
        export * from '@godwit/client/scram';`,
      resolveDir: fixture.folder,
    },
    bundle: true,
    minify: true,
    write: false,
    format: 'iife',
    globalName: 'mqtt',
    platform: 'browser',
    target: 'es2022',
  });
  return outputFiles[0].text;
}

export class BrowserPage extends Fixture {
  page!: Page;
  context!: BrowserContext;
  origin = '';
  /** Console errors and uncaught exceptions. */
  readonly complaints: string[] = [];
  /** The pending response to the synchronous request that blocks the page. */
  #sleeping: ServerResponse | undefined;

  static open(): Promise<BrowserPage> {
    return new BrowserPage().setUp(page => page.#start());
  }

  async #start(): Promise<void> {
    const script = await bundledClient();
    const server = createServer(({ url }, response) => {
      if (url === '/sleep') {
        this.#sleeping = response;
        return;
      }
      const isScript = url === '/client.js';
      const type = isScript ? 'text/javascript' : 'text/html';
      const body =
        '<!doctype html><link rel="icon" href="data:,"><script src="client.js"></script>';
      response.setHeader('content-type', `${type}; charset=utf-8`).end(isScript ? script : body);
    });
    this.origin = `http://${host}:${await listenLocally(this, server)}`;
    // chromium has no sandbox for root
    const args = ['--no-sandbox', '--disable-dev-shm-usage'];
    const browser = this.own(await chromium.launch({ executablePath, args }));
    this.context = await browser.newContext({ ignoreHTTPSErrors: true });
    await this.#openPage();
  }

  /** Closes the page without notifying its scripts, and opens a new page. */
  async reopen(): Promise<void> {
    await this.page.close();
    await this.#openPage();
  }

  async #openPage(): Promise<void> {
    this.page = await this.context.newPage();
    this.#listen();
    await this.page.goto(this.origin);
  }

  #listen(): void {
    this.page.on('console', message => {
      if (message.type() === 'error') this.complaints.push(message.text());
    });
    this.page.on('pageerror', error => this.complaints.push(String(error)));
  }

  /** Blocks all timers and events in the page until `wake`, then resolves. */
  sleep(): Promise<void> {
    return this.page.evaluate(() => {
      const request = new XMLHttpRequest();
      request.open('GET', '/sleep', false);
      request.send();
    });
  }

  wake(): void {
    this.#sleeping?.end();
  }
}
