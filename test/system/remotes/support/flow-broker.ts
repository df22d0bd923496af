/** `godwit serve` with flows in a process of its own, and the examples of the guides to run in it. */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { eventually } from '@godwit/testkit';
import { freePort } from '@godwit/testkit/free-port';
import { launcher } from '@godwit/testkit/internal';
import mqtt from 'mqtt';
import { accepts, ServerProcess } from '../../../support/remotes/server-process.ts';
import { password, range } from '../../../support/remotes/test-remote.ts';
import { startOwned } from '../../../support/start-owned.ts';

const root = join(import.meta.dirname, '../../../..');

interface FlowStatus {
  readonly name: string;
  readonly state: string;
  readonly error: string | null;
  readonly waitingMessages: number;
  readonly deadLetters: number;
  readonly skippedRows?: number;
  readonly counts: { readonly done: number };
}

/**
 * Returns a function that finds a code block of a language in one section of a guide.
 * @param replacements the test's own addresses, for those in the guide
 */
export function example(
  page: string,
  heading: string,
  replacements: Record<string, string>,
): (language: string, index?: number) => string {
  const sections = readFileSync(join(root, 'docs/guides', page), 'utf8').split('\n## ');
  let text = sections.find(section => section.startsWith(`${heading}\n`))!;
  for (const [printed, actual] of Object.entries(replacements)) {
    assert.ok(text.includes(printed), `the example lacks ${printed}`);
    text = text.replaceAll(printed, actual);
  }
  assert.doesNotMatch(text, /\.example\b/);
  return (language, index = 0) => text.split(`\`\`\`${language}\n`)[index + 1].split('\n```')[0];
}

/** Lists the flows. It signs in with `tokenFile`, which only a broker with authenticators writes. */
async function flowsAt(adminPort: number, tokenFile: string): Promise<FlowStatus[]> {
  const token = existsSync(tokenFile) && readFileSync(tokenFile, 'utf8').trim();
  const response = await fetch(`http://127.0.0.1:${adminPort}/api/v1/flows`, {
    headers: token ? { authorization: `Bearer ${token}` } : {},
  });
  assert.equal(response.status, 200);
  const { items } = (await response.json()) as { items: FlowStatus[] };
  assert.ok(items.length > 0, 'the flows have not started');
  return items;
}

/**
 * @param toml every file below /etc/godwit that it names holds the test servers' password
 * @param caFile a certificate that the process trusts like those of the system
 */
export function startFlowBroker(toml: string, caFile?: string) {
  return startOwned(async fixture => {
    const [folder, port, adminPort] = [fixture.folder, await freePort(), await freePort()];
    const [configFile, secretFile] = [join(folder, 'godwit.toml'), join(folder, 'secret')];
    const base = `[storage]\ndataDir = "${folder}/data"\n[admin]\nrequestsPerSecondMax = 1000\n`;
    writeFileSync(secretFile, `${password}\n`, { mode: 0o600 });
    writeFileSync(configFile, base + toml.replace(/\/etc\/godwit\/[\w.]+/g, secretFile));
    const flows = (): Promise<FlowStatus[]> => flowsAt(adminPort, join(folder, 'data/admin-token'));
    const serve = ['serve', '--config', configFile, '--port', `${port}`, '--admin', `${adminPort}`];
    const server = await new ServerProcess(
      fixture,
      [process.execPath, launcher, ...serve],
      () => accepts(port).then(flows),
      { env: { ...process.env, NODE_EXTRA_CA_CERTS: caFile } },
    ).start();
    const url = `mqtt://127.0.0.1:${port}`;
    const client = await mqtt.connectAsync(url, {
      clientId: 'test',
      clean: false,
      reconnectPeriod: 100,
    });
    fixture.defer(() => client.end(true));
    client.on('error', () => {});
    /** Waits until every flow meets the condition. */
    const until = (condition: (flow: FlowStatus) => boolean): Promise<void> =>
      eventually(async () => {
        const all = await flows();
        assert.ok(all.every(condition), `${JSON.stringify(all)}\n${server.output.slice(-2000)}`);
      });
    return {
      url,
      client,
      adminPort,
      server,
      configFile,
      flows,
      until,
      untilFlowing: () => until(flow => flow.state === 'flowing'),
      publish: (topic: string, payload: string, retain = false) =>
        client.publishAsync(topic, payload, { qos: 1, retain }),
      /** Runs commands in which `godwit pub` reaches this broker. */
      shell: (commands: string) =>
        promisify(execFile)(
          'sh',
          ['-ec', `godwit() { "$NODE" "$GODWIT" "$@" -h 127.0.0.1 -p ${port}; }\n${commands}`],
          {
            env: {
              ...process.env,
              NODE: process.execPath,
              GODWIT: launcher,
            },
          },
        ),
      /** Subscribes in a persistent session. Returns a list that grows by `TOPIC PAYLOAD` lines. */
      async subscribe(filter: string): Promise<string[]> {
        const lines: string[] = [];
        client.on('message', (topic, payload) => lines.push(`${topic} ${payload}`));
        await client.subscribeAsync(filter, { qos: 1 });
        return lines;
      },
    };
  });
}

/**
 * Publishes in 600 steps: half as a burst to running flows, and half as a backlog of paused ones.
 * @param messagesOf the topics and payloads of step `n`, from 0 to 599
 */
export async function burstAndBacklog(
  { client, flows, until, adminPort }: Awaited<ReturnType<typeof startFlowBroker>>,
  messagesOf: (n: number) => [string, string | Uint8Array][],
): Promise<void> {
  const publish = (first: number) =>
    Promise.all(
      range(first, first + 299)
        .flatMap(messagesOf)
        .map(([topic, payload]) => client.publishAsync(topic, Buffer.from(payload), { qos: 1 })),
    );
  const steer = async (action: string): Promise<void> => {
    for (const { name } of await flows()) {
      const address = `http://127.0.0.1:${adminPort}/api/v1/flows/${name}/${action}`;
      assert.ok((await fetch(address, { method: 'POST' })).ok);
    }
  };
  await publish(0);
  await until(flow => flow.waitingMessages === 0);
  await steer('pause');
  await publish(300);
  await steer('resume');
  await until(flow => flow.waitingMessages === 0);
}

/** Waits until `read` returns the expected value. */
export function becomes(read: () => unknown, expected: unknown): Promise<void> {
  return eventually(async () => assert.deepEqual(await read(), expected));
}
