/**
 * A page in Debian's Chromium with our client, bundled by esbuild, as the global `mqtt`. Collects
 * page errors.
 */
import { once } from 'node:events';
import { mkdtempDisposable } from 'node:fs/promises';
import { createServer, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build } from 'esbuild';
import { type Browser, type BrowserContext, chromium, type Page } from 'playwright-core';
import { assembleClient } from '../../tools/distribution/client-package.ts';
import { isInstalled } from './installed.ts';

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
  await using folder = await mkdtempDisposable(join(tmpdir(), 'godwit-page-'));
  await assembleClient(join(folder.path, 'node_modules/@godwit/client'));
  const { outputFiles } = await build({
    stdin: {
      contents: `export * from '@godwit/client';
        export * from '@godwit/client/indexed-db';
        export * as mqttjs from '@godwit/client/mqttjs-page';
        export * from '@godwit/client/scram';`,
      resolveDir: folder.path,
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

export class BrowserPage implements AsyncDisposable {
  page: Page;
  readonly context: BrowserContext;
  /** Console errors and uncaught exceptions. */
  readonly complaints: string[];
  readonly #browser: Browser;
  readonly #server: Server;
  /** The pending response to the synchronous request that blocks the page. */
  #sleeping: ServerResponse | undefined;

  private constructor(browser: Browser, context: BrowserContext, page: Page, server: Server) {
    this.#browser = browser;
    this.context = context;
    this.page = page;
    this.#server = server;
    this.complaints = [];
    this.#listen();
  }

  static async open(): Promise<BrowserPage> {
    const script = await bundledClient();
    const server = createServer(({ url }, response) => {
      if (url === '/sleep') {
        opened.#sleeping = response;
        return;
      }
      const isScript = url === '/client.js';
      const type = isScript ? 'text/javascript' : 'text/html';
      const body =
        '<!doctype html><link rel="icon" href="data:,"><script src="client.js"></script>';
      response.setHeader('content-type', `${type}; charset=utf-8`).end(isScript ? script : body);
    }).listen(0, host);
    await once(server, 'listening');
    // chromium has no sandbox for root
    const args = ['--no-sandbox', '--disable-dev-shm-usage'];
    const browser = await chromium.launch({ executablePath, args });
    const context = await browser.newContext({ ignoreHTTPSErrors: true });
    const opened = new BrowserPage(browser, context, await context.newPage(), server);
    await opened.page.goto(opened.origin);
    return opened;
  }

  /** Closes the page without notifying its scripts, and opens a new page. */
  async reopen(): Promise<void> {
    await this.page.close();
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

  get origin(): string {
    return `http://${host}:${(this.#server.address() as AddressInfo).port}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#browser.close();
    this.#server.closeAllConnections();
    this.#server.close();
    await once(this.#server, 'close');
  }
}
