/** Bridges to stand-ins for AWS IoT Core and Azure IoT Hub. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { createServer } from 'node:tls';
import { until } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { startAwsIot } from '../../support/clouds/aws-iot.ts';
import { startAzureIotHub } from '../../support/clouds/azure-iot-hub.ts';
import { skipWhereMissing } from '../../support/installed.ts';
import { listenLocally } from '../../support/listen-locally.ts';
import { proxiesMissing, startMicrosocks, startTinyproxy } from '../../support/proxies.ts';
import { makeCertificate } from '../../support/remotes/certificate.ts';
import { startFlow } from '../../support/remotes/running-flow.ts';
import { assertOrderByKey, range } from '../../support/remotes/test-remote.ts';
import { watchBroker } from '../../support/remotes/watch-broker.ts';

describe('bridges to the clouds', { concurrency: true }, () => {
  for (const options of ['rate=90', 'version=5', 'version=3.1.1']) {
    test(`a backlog reaches AWS in order and with few repeats, with ${options}`, async t => {
      const fixture = new Fixture(t);
      let packets = 0;
      const aws = fixture.own(await startAwsIot({ isForbidden: () => ++packets < 0 }));
      const { texts } = await watchBroker(fixture, aws.broker);
      const flow = fixture.own(
        await startFlow({ url: `mqtt://127.0.0.1:${aws.port}?${options}` }, '{topic}'),
      );
      await flow.publish(range(0, 399).map(String)).then(flow.drained);
      await until(() => new Set(texts).size === 400);
      assert.ok(packets <= 700 && texts.length <= 500, `${texts.length} in ${packets} packets`);
      assertOrderByKey(texts.map(Number));
    });
  }

  test('messages on which AWS hangs up become dead letters, and the others arrive', async t => {
    const fixture = new Fixture(t);
    const aws = fixture.own(
      await startAwsIot({ isForbidden: topic => topic === 'site/7', publishesPerSecond: 1e6 }),
    );
    const { texts } = await watchBroker(fixture, aws.broker);
    const flow = fixture.own(await startFlow({ url: `mqtt://127.0.0.1:${aws.port}` }, '{topic}'));
    await flow.publish(range(0, 1499).map(String)).then(flow.drained);
    await until(() => new Set(texts).size === 1425);
    assert.equal(flow.status().deadLetters, 75);
  });

  test('state reaches a remote that hangs up when it is asked for retained messages', async t => {
    const fixture = new Fixture(t);
    const hub = fixture.own(await startAzureIotHub('site7'));
    const { texts } = await watchBroker(fixture, hub.broker);
    const remote = {
      url: `mqtt://127.0.0.1:${hub.port}?version=3.1.1&exactId=true`,
      clientId: 'site7',
      username: 'hub/site7/',
    };
    const { flows, broker } = fixture.own(
      await startFlow(remote, 'devices/site7/messages/events/', { sendRetained: true }),
    );
    await flows.setPaused('f', true);
    await broker.publishDurably([
      { topic: 'site/a', payload: Buffer.from('on'), qos: 1, retain: true },
    ]);
    await flows.skip('f');
    await flows.setPaused('f', false);
    assert.equal(await until(() => texts[0]), 'on');
  });

  test('both directions share one connection to Azure, and commands wait for a paused flow', async t => {
    const fixture = new Fixture(t);
    const hub = fixture.own(await startAzureIotHub('site7'));
    const office = await watchBroker(fixture, hub.broker, 'devices/+/messages/events/');
    const r = {
      url: `mqtt://127.0.0.1:${hub.port}?version=3.1.1&exactId=true`,
      clientId: 'site7',
      username: 'hub/site7/?api-version=2021-04-12',
    };
    const up = { name: 'f', from: 'site/#', to: 'r:devices/site7/messages/events/' };
    const down = { name: 'down', from: 'r:devices/site7/messages/devicebound/#', to: 'command' };
    const site = fixture.own(await startFlow(r, up.to.slice(2)));
    const device = await watchBroker(fixture, site.broker, 'command');
    await site.flows.apply({ remotes: { r }, flows: [up, down] });
    await until(() => site.flows.list().every(({ state }) => state === 'flowing'));
    await site.flows.setPaused('down', true);
    await office.client.publish('devices/site7/messages/devicebound/1', 'open', { qos: 1 });
    await site.publish(['1', 'x'.repeat(300_000), '2']).then(site.drained);
    await site.flows.setPaused('down', false);
    await until(() => device.texts.length > 0);
    await site.publish(['3']);
    await until(() => office.texts.includes('3'));
    assert.deepEqual(
      [device.texts, [...new Set(office.texts)], site.status().deadLetters],
      [['open'], ['1', '2', '3'], 1],
    );
  });

  for (const [scheme, start] of [
    ['http', startTinyproxy],
    ['socks5', startMicrosocks],
  ] as const) {
    test(`a bridge offers its ALPN name through a proxy for ${scheme}`, {
      skip: skipWhereMissing(proxiesMissing),
    }, async t => {
      const fixture = new Fixture(t);
      const { cert, key, certFile: ca } = makeCertificate(fixture.folder);
      const offered: unknown[] = [];
      const server = createServer({ cert, key, ALPNProtocols: ['x-amzn-mqtt-ca'] }, socket =>
        offered.push(socket.on('error', () => {}).end().alpnProtocol),
      );
      const url = `mqtts://127.0.0.1:${await listenLocally(fixture, server)}?alpn=x-amzn-mqtt-ca`;
      const { address } = fixture.own(await start({ name: 'site', password: 'right' }));
      const refused = fixture.own(
        await startFlow({ url, ca, proxy: `${scheme}://site:wrong@${address}` }, 'a'),
      );
      await refused.until(({ error }) => /proxy/.test(error ?? ''));
      fixture.own(await startFlow({ url, ca, proxy: `${scheme}://site:right@${address}` }, 'a'));
      assert.equal(await until(() => offered[0]), 'x-amzn-mqtt-ca');
    });
  }
});
