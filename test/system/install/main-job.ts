/** The checks that every kind of install must pass. */
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from '@godwit/client/node';
import { Fixture } from '@godwit/testkit/fixture';
import { listenLocally } from '../../support/listen-locally.ts';
import { launchBrowser } from './browser.ts';
import { listening, type Shell } from './shell.ts';

declare const document: { readonly title: string };

const traceparent = '00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01';

/**
 * Starts a broker with the command line `serve`, and uses it with the command line `godwit`: a
 * message, its trace, a flow (which runs in a worker thread), the help texts and the dashboard.
 */
export async function checkMainJob(
  shell: Shell,
  godwit: readonly string[],
  serve: readonly string[] = [...godwit, 'serve'],
): Promise<void> {
  const run = (...args: string[]): Promise<string> =>
    shell.run(godwit[0], ...godwit.slice(1), ...args);
  await using fixture = new Fixture(undefined, shell.folder);
  const collector = createServer((_, response) => response.end('{}'));
  const paths = new Set<string | undefined>();
  collector.on('request', ({ url }) => paths.add(url));
  const endpoint = `http://127.0.0.1:${await listenLocally(fixture, collector)}`;
  const data = fixture.folder;
  await using broker = shell.start([
    ...serve,
    ...['--host', '127.0.0.1', '--port', '0', '--admin', '0', '--data-dir', data],
    ...['--set', `telemetry.endpoint=${endpoint}`, '--set', `remotes.web.url=${endpoint}`],
    ...['name=hook', 'from=greeting', 'to=web:/hook'].flatMap(key => ['--set', `flows.0.${key}`]),
  ]);
  const url = await broker.says(listening);
  const admin = await broker.says(/administered at (\S+)\n/);

  await using client = await connect(url, { clientId: 'visitor' });
  await client.subscribe('jobs', { share: 'workers' });
  await client.publish('traced', '', { qos: 1, userProperties: [['traceparent', traceparent]] });
  await run('pub', '-L', `${url}/greeting`, '-m', 'hello', '-q', '1', '-r');
  equal(await run('sub', '-L', `${url}/greeting`, '-C', '1'), 'hello');

  match(await run('config', 'reference'), /Maximum Packet Size/);
  match(await run('ctl', 'limits', '--url', admin), /connectionsMax/);
  match(await run('ctl', 'values', '--url', admin), /telemetry\.endpoint/);
  await checkDashboard(admin);
  while (paths.size < 2) await once(collector, 'request', { signal: AbortSignal.timeout(60_000) });
  deepEqual(paths, new Set(['/hook', '/v1/traces']));
}

/** Opens every page of the navigation, and the detail pages that it does not link to. */
async function checkDashboard(admin: string): Promise<void> {
  await using browser = await launchBrowser();
  const page = await browser.newPage({ bypassCSP: true });
  const errors: string[] = [];
  page.on('pageerror', error => errors.push(error.message));
  page.on('response', response => {
    const isAsset = response.url().includes('/assets/');
    if (response.status() >= (isAsset ? 400 : 500))
      errors.push(`${response.status()} ${response.url()}`);
  });
  await page.goto(admin);
  const menu = page.getByRole('navigation', { name: 'Pages' });
  await menu.waitFor();
  const paths = new Set<string | null>();
  for (const entry of await menu.locator('li a').all()) {
    const path = await entry.getAttribute('href');
    await entry.click();
    await menu.locator(`a[href="${path}"][aria-current]`).waitFor();
    paths.add(path);
    for (const tab of await page.locator('nav.tabs a').all())
      paths.add(await tab.getAttribute('href'));
  }
  ok(paths.size >= 12);
  const details = [
    '#/client?id=visitor',
    '#/topic?name=greeting',
    '#/group?filter=$share/workers/jobs',
  ];
  for (const path of [...details, ...paths]) {
    const title = await page.title();
    await page.goto(`${admin}/${path}`);
    await page.waitForFunction(previous => document.title !== previous, title);
    await page.locator('main .loading').first().waitFor({ state: 'detached' });
    deepEqual(await page.locator('main .failed').allTextContents(), [], `${path}`);
  }
  deepEqual(errors, []);
}
