/** The pages for flows, in Debian's chromium, with a flow to a webhook. */
import { deepEqual, equal } from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { connect } from '@godwit/client/node';
import { until } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { protobufBytes, sparkplugBytes } from '@godwit/testkit/sparkplug';
import type { Browser } from 'playwright-core';
import { Visitor } from '../../support/dashboard/browser.ts';
import { Godwit, reader, user } from '../../support/dashboard/godwit.ts';
import { listenLocally } from '../../support/listen-locally.ts';

export function testFlowPages(browser: () => Browser): void {
  test('a flow is watched, retried, paused and skipped, and a rule is tried', async t => {
    const fixture = new Fixture(t);
    let status = 422;
    const hook = createServer((_, response) => response.writeHead(status).end());
    const port = await listenLocally(fixture, hook);
    await using godwit = await Godwit.start(`
[remotes.alarms]
url = "http://127.0.0.1:${port}"
[[flows]]
name = "hot"
from = "site/+/temp"
to = "alarms:/alert"
when = "payload.value > 80"
`);
    await using client = await connect(godwit.mqttUrl);
    await using visitor = await Visitor.come(browser(), godwit.adminUrl, {
      width: 1360,
      height: 850,
      colorScheme: 'light',
    });
    const { page } = visitor;
    const publish = () =>
      client.publish('site/a/temp', '{"value":90,"note":"<b>hot</b>"}', { qos: 1 });
    const see = (text: string) => page.getByText(text).first().waitFor();
    const click = (name: string) => page.getByRole('button', { name, exact: true }).click();

    await publish();
    await visitor.goTo('/flow?name=hot');
    await visitor.signIn(user.name, user.password);
    await see('HTTP 422');
    await see('<b>hot</b>');
    await page.getByLabel('payload', { exact: true }).fill('{"twice": payload.value * 2}');
    await click('Try');
    await see('{"twice":180}');
    deepEqual(await visitor.barriers(), []);

    status = 204;
    await click('Retry all');
    await see('no dead letters');
    await see('Delivered1');
    status = 401;
    await publish();
    await visitor.goTo('/flows');
    await see('HTTP 401');
    deepEqual(await visitor.barriers(), []);

    await page.setViewportSize({ width: 390, height: 844 });
    await page.getByRole('link', { name: 'hot', exact: true }).click();
    await see('1 message');
    equal(await visitor.overhang(), 0);
    await see('Stuck at');
    await click('Set aside');
    await see('set aside: HTTP 401');
    await publish();
    await see('1 message');
    await click('Pause');
    await click('Skip backlog');
    await page.getByRole('dialog').getByRole('button', { name: 'Skip backlog' }).click();
    await see('0 messages');
    await click('Resume');
    await see('hot is resumed');
    deepEqual(visitor.complaints, []);
  });
}

export function testDecoding(browser: () => Browser): void {
  test('Sparkplug and Protobuf are shown decoded and charted, also to a reader', async t => {
    const fixture = new Fixture(t);
    const { folder } = fixture;
    await writeFile(join(folder, 'r.proto'), 'syntax = "proto3"; message R { int32 litres = 1; }');
    await using godwit = await Godwit.start(`
[sparkplug]
aware = true
[[flows]]
name = "tanks"
from = "tank/+"
to = "out"
decode = "protobuf"
proto = "${folder}/r.proto"
type = "R"
`);
    await using client = await connect(godwit.mqttUrl);
    const birth = sparkplugBytes([{ name: 'Oil', alias: 1, type: 2, value: 0 }], { timeMs: 1 });
    await client.publish('spBv1.0/g/NBIRTH/n', birth, { qos: 1 });
    const look = { width: 1360, height: 850, colorScheme: 'light' } as const;
    await using visitor = await Visitor.come(browser(), godwit.adminUrl, look);
    const { page } = visitor;
    await visitor.goTo('/');
    await visitor.signIn(reader.name, reader.password);
    const data = sparkplugBytes([{ alias: 1, value: -40 }], { timeMs: 2 });
    const body = gzipSync(sparkplugBytes([{ alias: 1, value: -41 }], { timeMs: 3 }));
    const packed = protobufBytes([
      [4, 'SPBV1.0_COMPRESSED'],
      [5, body],
    ]);
    for (const [topic, payload, text, chart] of [
      ['spBv1.0/g/NDATA/n', data, '"Oil": -40', /^metrics.Oil value -40/],
      ['spBv1.0/g/NDATA/n', packed, '"Oil": -41', /^metrics.Oil value -41/],
      ['tank/a', protobufBytes([[1, 77]]), '"litres": 77', /^litres value 77/],
    ] as const) {
      await visitor.goTo(`/topic?name=${topic}`);
      const figure = page.getByRole('figure', { name: chart });
      await until(() => client.publish(topic, payload, { qos: 1 }).then(() => figure.isVisible()));
      await page.getByText(text).waitFor();
    }
    deepEqual(visitor.complaints, []);
  });
}
