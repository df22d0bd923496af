/** `godwit bench` against a real server: a short run of each mode. */

import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import type { Report } from '@godwit/bench';
import type { Server } from '@godwit/server';
import { until } from '@godwit/testkit';
import type { Outcome } from '@godwit/testkit/program';
import { godwit, portOf, ServerSite } from './harness.ts';

const short = ['-d', '0.3', '--warmup', '0.1'];

suite('godwit bench', { timeout: 900_000 }, () => {
  let server: Server;
  let port = '';
  const shared = new ServerSite({ after });
  const { folder } = shared;
  before(async () => {
    server = await shared.serveConfig();
    port = portOf(server);
  });

  const bench = (...args: readonly string[]): Promise<Outcome> =>
    godwit('bench', ...args, '-p', port).outcome;

  async function report<M extends Report['mode']>(
    mode: M,
    ...args: readonly string[]
  ): Promise<Report & { readonly mode: M }> {
    const { code, stdout, stderr } = await bench(mode, ...short, '--json', ...args);
    deepEqual([code, stderr], [0, '']);
    return JSON.parse(stdout);
  }

  const flawless = ['--fail-if', 'lost>0', 'duplicates>0', 'closed>0', 'refused>0', 'givenUp>0'];

  for (const [qos, version] of [
    ['0', '5'],
    ['1', '311'],
    ['2', '5'],
    ['2', '31'],
  ]) {
    test(`pair, QoS ${qos}, version ${version}`, async () => {
      const args = ['-n', '5', '-q', qos, '-V', version, ...flawless, 'reordered>0'];
      const { result } = await report('pair', ...args);
      ok(result.received > 100, `received ${result.received}`);
      equal(result.latency !== null && result.latency.p50Us > 0, true);
      ok((result.checked.expected ?? 0) >= result.received);
      ok(qos === '0' || result.acknowledged > 100);
    });
  }

  test('pub and sub, each in a process of its own', async () => {
    // The publisher runs from before the subscriber's start until after its end.
    const before = server.broker.metrics.messagesReceived;
    const topics = ['-n', '2', '-t', 'apart/%d'];
    const endless = ['-d', '600', '--warmup', '0', '-r', '2000', '--json'];
    await using publisher = godwit('bench', 'pub', ...topics, ...endless, '-p', port);
    await until(() => server.broker.metrics.messagesReceived > before);
    const received = await report(
      'sub',
      ...topics,
      '-d',
      '1',
      '--fail-if',
      'lost>0',
      'duplicates>0',
    );
    publisher.kill('SIGINT');
    const { sentRate, latency } = JSON.parse(await publisher.finish()).result;
    // The achieved rate depends on the machine, but must not exceed the requested rate.
    ok(sentRate > 0 && sentRate < 2_100, `sent ${sentRate}/s`);
    equal(latency, null);
    ok(received.result.received > 100, `received ${received.result.received}`);
    equal(received.result.checked.expected, null);
  });

  test('pub alone: pings at QoS 0, acknowledgements above', async () => {
    ok((await report('pub', ...flawless)).result.sent > 100);
    const { acknowledged, latency, latencyTo } = (await report('pub', '-q', '1')).result;
    ok(acknowledged > 100 && latency !== null);
    equal(latencyTo, 'acknowledgement');
  });

  test('fan out, and in', async () => {
    const out = await report('fan', '-n', '20', ...flawless);
    ok(out.result.received > out.result.sent);
    const into = await report('fan', '--publishers', '20', '--subscribers', '1', ...flawless);
    ok(into.result.received > 100);
  });

  test('share: each message reaches one member', async () => {
    const { result } = await report('share', '-n', '4', '-q', '1', ...flawless);
    ok(result.received > 100);
    equal(result.checked.reordered, null);
  });

  test('several topics of each publisher, among many other filters', async () => {
    const topics = ['-t', 'many/%d/%t', '--topics-each', '7', '--background', '2000'];
    ok((await report('pair', '-n', '3', ...topics, ...flawless)).result.received > 100);
  });

  test('among others who subscribe, unsubscribe and read slowly', async () => {
    for (const kind of ['mixed', 'exact', 'plus', 'hash', 'share']) {
      const others = ['--background', '1000', '--background-filters', kind, '--churn', '500'];
      const slow = ['--slow', '3', '--slow-rate', '5000'];
      const { result } = await report('pair', '-n', '3', ...others, ...slow, ...flawless);
      const { subscribeRate, churnRate, slowReceived, slowClosed } = result.company;
      ok(result.received > 100 && (subscribeRate ?? 0) > 0);
      ok(churnRate > 0, `${kind}: ${churnRate} changes a second`);
      ok(slowReceived > 0 && slowReceived < result.received);
      equal(slowClosed, 0);
    }
  });

  test('a topic for each message, and one for the slow who read nothing', async () => {
    const topics = ['-t', 'once/%d/%n', '--slow', '1', '--slow-rate', '0'];
    const { result } = await report('pair', '-n', '2', ...topics, ...flawless);
    ok(result.received > 100);
    equal(result.company.slowReceived, 0);
  });

  test('retained payloads that others can read', async () => {
    const text = '{"client":%d,"n":%n,"at":%u,"x":%r}';
    const topics = ['-n', '2', '-t', 'plain/%d', '-q', '1', '--retain'];
    await report('pub', ...topics, '--plain', '-m', text, ...flawless);
    const { stdout } = await godwit('sub', '-p', port, '-t', 'plain/+', '-C', '2').outcome;
    const lines = stdout.trim().split('\n');
    const values = lines.map(line => JSON.parse(line));
    deepEqual(new Set(values.map(({ client }) => client)), new Set([0, 1]));
    ok(values.every(({ n, at, x }) => n >= 0 && at > 1e12 && x >= 100_000));
  });

  test('open loop stays within the rate', async () => {
    // A busy machine falls behind and catches up. The pacer's own test checks the exact rate.
    const args = ['-n', '3', '-r', '1000', '-d', '1', '--warmup', '0'];
    const { result } = await report('pair', ...args, ...flawless);
    ok(result.sentRate > 0 && result.sentRate < 1_100, `sent ${result.sentRate}/s`);
  });

  test('connect and idle, with what the server used', async () => {
    const pid = ['--pid', String(process.pid)];
    const connects = await report('connect', '-n', '4', ...pid, '--fail-if', 'failed>0');
    ok(connects.result.connectRate > 10);
    ok((connects.result.usage.server?.usEach ?? 0) > 0);
    const idle = await report('idle', '-n', '40', ...pid, '--fail-if', 'closed>0');
    deepEqual([idle.result.open, typeof idle.result.bytesEach], [40, 'number']);
  });

  test('text, a page, and 3 when a condition is met', async () => {
    const html = join(folder, 'report.html');
    const args = ['pair', '-n', '2', ...short, '--html', html, '--fail-if', 'received<1000M'];
    const { code, stdout, stderr } = await bench(...args);
    equal(code, 3);
    match(stdout, /^pair {2}2 → 2 {2}QoS 0 .*\n {2}sent +[\d,]+\/s\n/);
    match(stderr, /^godwit bench: received<1000M: received is \d/);
    match(await readFile(html, 'utf8'), /<svg /);
  });

  test('says what is wrong in one line', async () => {
    const refused = await godwit('bench', 'pair', '-p', '1').outcome;
    deepEqual([refused.code, refused.stdout], [1, '']);
    match(refused.stderr, /^godwit bench: .*ECONNREFUSED.*\n$/);
    const unknown = await bench('pear');
    equal(unknown.code, 1);
    match(unknown.stderr, /pub, sub, pair, fan, share, connect, idle/);
  });
});
