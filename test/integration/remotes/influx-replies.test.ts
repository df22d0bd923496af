/**
 * What a flow makes of the replies of InfluxDB 2 and 3. No such server runs here: the statuses and
 * bodies follow the write handlers in the source of versions 2.8 and 3.10.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startFlow } from '../../support/remotes/running-flow.ts';
import { range } from '../../support/remotes/test-remote.ts';
import { startWebhook } from '../../support/remotes/webhook.ts';
import { startOwned } from '../../support/start-owned.ts';

const version2 = (code: string, message: string): string => JSON.stringify({ code, message });
const version3 = (message: string): string =>
  JSON.stringify({
    error: 'partial write of line protocol occurred',
    data: [{ error_message: message, line_number: 1, original_line: 'm v=7 17672256000000' }],
  });
const dropped = (why: string): string =>
  version2(
    'unprocessable entity',
    `failure writing points to database: partial write: ${why} dropped=1`,
  );
const conflict =
  'field type conflict: input field "v" on measurement "m" is type string, already exists as type float';

/** Starts a flow to a service that gives this reply to each request for which `fails` is true. */
function startWith(status: number, reply: string, fails: (body: string) => boolean) {
  return startOwned(async fixture => {
    const hook = fixture.own(await startWebhook());
    hook.statusOf = (body, response) => {
      if (!fails(body)) return 204;
      response.writeHead(status).end(reply);
      return 0;
    };
    const payload = 'lineProtocol("m", {}, {"v": payload}, uniqueTime)';
    const flow = fixture.own(await startFlow(hook, '/', { batch: 'lines', payload }));
    await flow.publish(range(0, 19).map(String));
    const stored = (): string[] =>
      hook.requests.flatMap(each => (each.status === 204 ? each.body.match(/(?<=v=)\d+/g)! : []));
    return { flow, stored };
  });
}

for (const [title, status, reply] of [
  ['2: a field of another type', 422, dropped(conflict)],
  ['2: a point before the retention', 422, dropped('dropped 1 points outside retention policy')],
  ['2: a line that it cannot parse', 400, version2('invalid', "unable to parse 'm v=7': bad")],
  ['3: a field of another type', 400, version3("invalid column type for column 'v'")],
  ['3: too many columns', 422, version3('Update to schema would exceed number of columns')],
] as const) {
  test(`InfluxDB ${title} is the only dead letter, with the whole reply`, async () => {
    await using influx = await startWith(status, reply, body => body.includes('v=7 '));
    await influx.flow.drained();
    assert.deepEqual(influx.stored(), range(0, 19).toSpliced(7, 1).map(String));
    const reasons = await influx.flow.reasons();
    assert.deepEqual(
      reasons.map(reason => reason.replace(/^HTTP .*?: /, '')),
      [reply],
    );
  });
}

test('InfluxDB 2 and 3: a request that is too large is divided, and loses nothing', async () => {
  await using influx = await startWith(413, '', body => body.length > 100);
  await influx.flow.drained();
  assert.deepEqual([influx.stored(), await influx.flow.reasons()], [range(0, 19).map(String), []]);
});

for (const [title, status, reply, state] of [
  ['2: a wrong token', 401, version2('unauthorized', 'unauthorized access'), 'failed'],
  [
    '2: a token without the right',
    403,
    version2('forbidden', 'insufficient permissions'),
    'failed',
  ],
  ['2: a full cache', 500, version2('internal error', 'cache-max-memory-size exceeded'), 'waiting'],
  ['3: a wrong token', 401, '', 'failed'],
  ['3: too many requests', 429, '', 'waiting'],
] as const) {
  test(`InfluxDB ${title} keeps all messages`, async () => {
    await using influx = await startWith(status, reply, () => true);
    await influx.flow.until(flow => flow.state === state);
    assert.partialDeepStrictEqual(influx.flow.status(), { waitingMessages: 20, deadLetters: 0 });
  });
}
