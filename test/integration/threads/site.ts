/** A folder with a configuration, and the threaded server that runs on it in this process. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Worker } from 'node:worker_threads';
import { firstShareMap, homeOf } from '@godwit/broker';
import { readConfig } from '@godwit/server';
import { type RunningServer, startServer } from '@godwit/server/threads';
import mqtt, { type IClientOptions, type MqttClient } from 'mqtt';
import { Inbox } from '../../support/inbox.ts';

export const threadTest = {
  timeout: 180_000,
  skip: process.platform !== 'linux' && 'threads need Linux',
};

/** A client identifier that belongs to one of two homes. */
export function idAt(home: 0 | 1, prefix: string): string {
  const map = firstShareMap(['0', '1']);
  for (let n = 0; ; n += 1) if (homeOf(map, `${prefix}${n}`) === `${home}`) return `${prefix}${n}`;
}

export class Site {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'godwit-threads-'));
  readonly dataDir: string = join(this.folder, 'data');
  readonly #log = new Inbox<string>();
  readonly #workers: Worker[] = [];
  readonly #clients: MqttClient[] = [];
  readonly #onWorker = (worker: Worker): void => void this.#workers.push(worker);
  #server: RunningServer | undefined;

  constructor() {
    process.on('worker', this.#onWorker);
  }

  /** @returns the file's path */
  write(name: string, text: string): string {
    writeFileSync(join(this.folder, name), text);
    return join(this.folder, name);
  }

  /** Stops the previous server, and starts one with this configuration. */
  async start(toml: string): Promise<RunningServer> {
    await this.stop();
    const source = await readConfig({ file: this.write('godwit.toml', toml) });
    this.#server = await startServer(source, { write: line => this.#log.push(line) });
    await this.#server.log.open();
    return this.#server;
  }

  async connect(url: string, options: IClientOptions = {}): Promise<MqttClient> {
    const all: IClientOptions = { protocolVersion: 5, reconnectPeriod: 0, ...options };
    const client = await mqtt.connectAsync(url, all, false);
    // Tests cut connections on purpose.
    client.on('error', () => {});
    this.#clients.push(client);
    return client;
  }

  async api(path: string, method = 'GET', body?: object): Promise<string> {
    const headers = { 'content-type': 'application/json' };
    const request = { method, headers, body: JSON.stringify(body) };
    const response = await fetch(`${this.#server!.adminUrl}${path}`, request);
    if (response.ok) return response.text();
    throw new Error(await response.text());
  }

  /** Waits for a line in the log, and forgets the lines before it. */
  async logged(pattern: RegExp): Promise<void> {
    while (!pattern.test((await this.#log.take(1, 60_000))[0]));
  }

  async killThread(name: string): Promise<void> {
    await this.#workers.findLast(worker => worker.threadName === name)!.terminate();
  }

  async stop(): Promise<void> {
    for (const client of this.#clients.splice(0)) client.end(true);
    await this.#server?.close();
    this.#server = undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    process.off('worker', this.#onWorker);
    await this.stop();
    rmSync(this.folder, { recursive: true });
  }
}

/** Subscribes, and collects the payloads. */
export async function payloadsOf(client: MqttClient, filter: string): Promise<Inbox<string>> {
  const inbox = new Inbox<string>();
  client.on('message', (_topic, payload) => inbox.push(`${payload}`));
  await client.subscribeAsync(filter, { qos: 1 });
  return inbox;
}

/** Resolves with the reason code of the broker's DISCONNECT, if any, when the connection ends. */
export function endOf(client: MqttClient): Promise<number | undefined> {
  return new Promise(resolve => {
    client.once('disconnect', ({ reasonCode }) => resolve(reasonCode));
    client.once('close', () => resolve(undefined));
  });
}
