/** An HTTP service as a target. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { kindOf } from '@godwit/flows';
import { type Clock, systemClock } from '@godwit/runtime';
import { certificatesMissing } from '@godwit/transport/test-certificates';
import { assertVerifiesTls, makeCertificate } from '../../support/remotes/certificate.ts';
import { remoteContract } from '../../support/remotes/remote-contract.ts';
import { scratchFolder } from '../../support/remotes/server-process.ts';
import {
  assertOrderByKey,
  numberOf,
  openTarget,
  range,
  recordOf,
} from '../../support/remotes/test-remote.ts';
import { startWebhook, type Webhook, webhookUnderTest } from '../../support/remotes/webhook.ts';

const noCertificates = await certificatesMissing();

/** Records the pauses between retries and skips them. Timeouts keep their length. */
function clockWithoutPauses(pausesMs: number[] = []): Clock {
  const after: Clock['after'] = (delayMs, call) => {
    if (delayMs > 10_000) return systemClock.after(delayMs, call);
    pausesMs.push(delayMs);
    return systemClock.after(0, call);
  };
  return { ...systemClock, after };
}

const accepted = ({ requests }: Webhook): number[] =>
  requests.filter(({ status }) => status < 300).map(({ body }) => numberOf(body));
const records = (count: number) => range(1, count).map(n => recordOf('/', n));

describe('HTTP', () => {
  let shared: Webhook;
  before(async () => {
    shared = await startWebhook();
  });
  after(() => shared.close());
  remoteContract(webhookUnderTest, () => shared);

  test('TLS is verified', { skip: noCertificates }, async () => {
    const certificate = makeCertificate(scratchFolder());
    await using hook = await startWebhook(certificate);
    await assertVerifiesTls(hook, certificate.cert, '/tls');
  });

  test('each 2xx is success; a redirect or 404 refuses the record', async () => {
    await using hook = await startWebhook();
    hook.statusOf = (body, response) => {
      response.setHeader('Location', '/elsewhere');
      return numberOf(body);
    };
    await using target = await openTarget(hook, '/statuses');
    const refusals = await target.append(
      ...[200, 201, 202, 204, 307, 404].map(n => recordOf('/', n)),
    );
    assert.deepEqual(
      refusals.map(({ reason }) => reason),
      ['HTTP 307 Temporary Redirect', 'HTTP 404 Not Found'],
    );
    assert.equal(hook.requests.length, 6);
  });

  for (const bad of [3, 100]) {
    test(`record ${bad} always gets 500: other keys go on, and it is refused after 10 tries`, async () => {
      await using hook = await startWebhook();
      hook.statusOf = body => (numberOf(body) === bad ? 500 : 200);
      await using target = await openTarget(hook, `/bad${bad}`, { clock: clockWithoutPauses() });
      const refusals = await target.append(...records(100));
      assert.deepEqual(
        refusals.map(({ record }) => record.position.number),
        [bad],
      );
      const tries = hook.requests.flatMap(({ status }, index) => (status === 500 ? [index] : []));
      assert.equal(tries.length, 10);
      assert.ok(tries[1] > 95);
      assert.equal(accepted(hook).length, 99);
      assertOrderByKey(accepted(hook));
    });
  }

  test('an outage in the middle of a batch refuses nothing and repeats nothing', async () => {
    await using hook = await startWebhook();
    const write = async (): Promise<unknown> => {
      await using target = await openTarget(hook, '/outage', { clock: clockWithoutPauses() });
      return await target.append(...records(200));
    };
    hook.statusOf = () => (hook.requests.length < 50 ? 200 : 500);
    for (const _ of range(1, 12))
      await assert.rejects(write, { kind: 'down', message: /HTTP 500/ });
    hook.statusOf = () => 200;
    assert.deepEqual(await write(), []);
    assert.equal(accepted(hook).length, 200);
    assertOrderByKey(accepted(hook));
  });

  test('after 429 it waits for Retry-After and repeats the same Idempotency-Key', async () => {
    await using hook = await startWebhook();
    hook.statusOf = (_, response) => {
      response.setHeader('Retry-After', '5');
      return [1, 2].includes(hook.requests.length) ? 429 : 200;
    };
    const pausesMs: number[] = [];
    const batch = records(3).map(record => ({ ...record, key: 'same' }));
    await using target = await openTarget(hook, '/busy', { clock: clockWithoutPauses(pausesMs) });
    await assert.rejects(target.append(...batch), { kind: 'down', retryAfterMs: 5000 });
    assert.deepEqual(pausesMs, [5000]);
    await target.append(...batch);
    assert.deepEqual(
      hook.requests.map(({ body }) => numberOf(body)),
      [1, 2, 2, 2, 3],
    );
    assert.equal(new Set(hook.requests.map(({ headers }) => headers['idempotency-key'])).size, 3);
  });

  test("a publisher's text never becomes a header or another path", async () => {
    await using hook = await startWebhook();
    const text = '../a?b\r\nX-Own: 1';
    const properties = {
      contentType: text,
      userProperties: [['X-Own', text]] as [string, string][],
    };
    const placeOf = (value: string): string => `/device/${kindOf('http')!.escape!(value)}`;
    await using target = await openTarget({ ...hook, url: `${hook.url}?k=v` }, '/device/{}');
    const large = JSON.stringify('x'.repeat(200_000));
    const refusals = await target.append(
      recordOf(placeOf(text), 1, large, { topic: text, properties }),
      recordOf(placeOf('..'), 2),
    );
    assert.deepEqual([refusals.length, hook.requests.length], [1, 1]);
    const [{ path, headers, body }] = hook.requests;
    assert.equal(path, '/v1/device/..%2Fa%3Fb%0D%0AX-Own%3A%201?k=v');
    assert.deepEqual(
      [headers['x-own'], headers['content-type'], body],
      [undefined, 'application/json', large],
    );
    assert.deepEqual(
      [...new URLSearchParams(String(headers['godwit-properties']))],
      properties.userProperties,
    );
  });
});
