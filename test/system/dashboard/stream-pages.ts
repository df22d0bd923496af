/** The pages for streams, a topic's history and queues, in Debian's chromium, with real clients. */
import { deepEqual, match } from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '@godwit/client/node';
import { until } from '@godwit/testkit';
import { click, field, type Shared } from '../../support/dashboard/browser.ts';

export function testStreamPages(shared: Shared): void {
  test('a stream is created, charted with its spike, and stepped through', () => stream(shared));
  test('a queue is created, and its dead letter is read and retried', () => queue(shared));
}

async function stream({ signedIn, mqttUrl }: Shared): Promise<void> {
  await using visitor = await signedIn();
  const { page } = visitor;
  await using gauge = await connect(mqttUrl());
  await visitor.goTo('/streams');
  await field(page, 'Name').fill('levels');
  await field(page, 'Topic filter').fill('level/#');
  await page.getByLabel('Seconds to keep').fill('a day');
  await click(page, 'Add');
  match(await visitor.errorAt(page.getByLabel('Seconds to keep')), /expected an integer/);
  await page.getByLabel('Seconds to keep').fill('86_400');
  await click(page, 'Add');
  await page.getByText('levels is saved').waitFor();
  await gauge.publish('level/pier', '{"count":-1,"tide":{"metres":0}}', { qos: 1 });
  await page.getByRole('link', { name: 'levels' }).click();
  await page.getByRole('link', { name: 'level/pier' }).waitFor();

  const metres = Array.from({ length: 500 }, (_, at) => ({ 123: 99, 321: -7 })[at] ?? at % 5);
  await Promise.all(
    metres.flatMap((value, count) => [
      gauge.publish('level/pier', JSON.stringify({ count, tide: { metres: value } }), { qos: 1 }),
      gauge.publish('level/lock', '1000', { qos: 1 }),
    ]),
  );
  await page.getByRole('link', { name: 'level/pier' }).first().click();
  const history = page.getByRole('region', { name: 'History' });
  await history.getByLabel('Number to chart').selectOption('tide.metres');
  await history.getByText('501 messages; lowest -7, highest 99').waitFor();
  await history.getByRole('row', { name: 'count 498 499 +1' }).waitFor();
  await click(page, 'Earlier');
  await history.getByRole('row', { name: 'count 497 498 +1' }).waitFor();
  await click(page, 'Later');
  await history.getByRole('row', { name: 'count 498 499 +1' }).waitFor();
  deepEqual(await visitor.barriers(), []);
  await history.locator('.u-over').click({ position: { x: 1, y: 40 } });
  await history.getByText('"count": -1').waitFor();
  await history.getByLabel('Value at').fill('2020-01-01T03:00:01');
  await history.getByText('no value up to this time').waitFor();
  await click(page, 'Later');
  await history.getByText('"count": -1').waitFor();

  await history.getByRole('link', { name: 'levels' }).click();
  await page.getByLabel('Seconds to keep').fill('7200');
  await click(page, 'Save');
  await page.getByText(/^for 2.h$/).waitFor();
  await visitor.confirm('Delete');
  await page.getByRole('link', { name: 'levels' }).click();
  await visitor.confirm('Remove');
  await page.getByText('No streams').waitFor();
  deepEqual(visitor.faults(), []);
}

async function queue({ signedIn, mqttUrl }: Shared): Promise<void> {
  await using visitor = await signedIn();
  const { page } = visitor;
  await using worker = await connect(mqttUrl());
  await visitor.goTo('/queues');
  await field(page, 'Name').fill('jobs');
  await field(page, 'Topic filter').fill('jobs/#/x');
  await page.getByLabel('Attempts').fill('1');
  await click(page, 'Add');
  match(await visitor.errorAt(field(page, 'Topic filter')), /filter/);
  await field(page, 'Topic filter').fill('jobs/#');
  await click(page, 'Add');
  await page.getByRole('link', { name: 'jobs' }).click();

  await worker.publish('jobs/late', 'never taken', { qos: 1 });
  await page.getByRole('group', { name: 'Unfinished jobs' }).getByText('jobs/late').waitFor();
  await visitor.confirm('Delete all jobs');
  await page.getByText('The jobs are deleted').waitFor();
  const jobs: string[] = [];
  const subscription = await worker.subscribe('$queue/jobs', { qos: 1, ack: 'manual' });
  void subscription.each(async job => (jobs.push(job.text()) === 1 ? job.nack(0x80) : job.ack()));
  await worker.publish('jobs/paint', '{"colour":"<b>red</b>"}', { qos: 1 });
  const letters = page.getByRole('group', { name: 'Dead letters' });
  await letters.getByText('jobs/paint').click();
  await letters.getByText('"colour": "<b>red</b>"').waitFor();
  deepEqual(await visitor.barriers(), []);
  await click(page, 'Retry all');
  await until(() => jobs.length === 2);
  deepEqual(jobs, Array(2).fill('{"colour":"<b>red</b>"}'));
  await page.getByRole('heading', { name: '0 dead letters' }).waitFor();
  deepEqual(visitor.faults(), []);
}
