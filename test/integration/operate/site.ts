/** A server in a temporary folder, with MQTT.js clients and the `godwit` command, for one test. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { systemClock } from '@godwit/runtime';
import { readConfig, Server } from '@godwit/server';
import mqtt, { type IClientOptions, type MqttClient } from 'mqtt';

export type Json = ReturnType<typeof JSON.parse>;

const launcher = join(import.meta.dirname, '../../../packages/cli/bin/godwit.js');

/** Runs the command and returns its output. Rejects unless it succeeds. */
export async function godwit(
  args: readonly string[],
  input = '',
  env: object = {},
): Promise<string> {
  const running = promisify(execFile)(process.execPath, [launcher, ...args], {
    env: { ...process.env, ...env },
  });
  running.child.stdin!.end(input);
  return (await running).stdout;
}

/** Polls until `read` returns a truthy value. */
export async function eventually<T>(read: () => T | Promise<T>): Promise<NonNullable<T>> {
  for (let tries = 0; tries < 900; tries += 1) {
    const value = await read();
    if (value) return value;
    await new Promise<void>(resolve => systemClock.after(100, resolve));
  }
  return assert.fail(`timed out: ${read.toString()}`);
}

export class Site implements AsyncDisposable {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'godwit-site-'));
  log = '';
  #server: Server | undefined;
  readonly #clients: MqttClient[] = [];

  get server(): Server {
    return this.#server!;
  }

  /** Writes a file, with `@/` standing for the folder. @returns its path */
  write(name: string, text: string): string {
    const file = join(this.folder, name);
    writeFileSync(file, text.replaceAll('@/', `${this.folder}/`));
    return file;
  }

  async start(toml = ''): Promise<void> {
    await this.startWith(this.write('godwit.toml', `[[listeners]]\nport = 0\n${toml}`));
  }

  async startWith(file: string): Promise<void> {
    await this.stop();
    const loaded = await readConfig({ file, set: ['admin.port=0', 'limits.loopDelayMaxMs=0'] });
    this.#server = await Server.start(loaded, { write: line => (this.log += line) });
    await this.server.log.open();
  }

  async connect(
    clientId: string,
    options: IClientOptions = {},
    received: string[] = [],
  ): Promise<MqttClient> {
    const client = mqtt.connect(this.server.urls[0], {
      clientId,
      protocolVersion: 5,
      reconnectPeriod: 0,
      ...options,
    });
    this.#clients.push(client);
    client.on('message', (topic, payload) => received.push(`${topic} ${payload.toString()}`));
    await new Promise((resolve, reject) => client.on('connect', resolve).on('error', reject));
    return client;
  }

  async items(path: string): Promise<Json[]> {
    const response = await fetch(`${this.server.adminUrl}/api/v1${path}`);
    assert.equal(response.status, 200);
    return ((await response.json()) as Json).items;
  }

  ctl(...args: string[]): Promise<string> {
    return godwit(['ctl', ...args, '--url', this.server.adminUrl!]);
  }

  async stop(): Promise<void> {
    for (const client of this.#clients.splice(0)) client.end(true);
    await this.#server?.close();
    this.#server = undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    rmSync(this.folder, { recursive: true });
  }
}
