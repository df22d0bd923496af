/** The product in `examples/tenants` and the steps of its guide, on one broker and in a cluster. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import { argon2Hash } from '@godwit/auth';
import { systemClock } from '@godwit/runtime';
import { readConfig } from '@godwit/server';
import { ClusterNode } from '@godwit/server/internal/cluster';
import { MemoryLogs } from '@godwit/storage-local/internal/memory-logs';
import { until } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { isLongRun } from '@godwit/testkit/internal';
import type { Browser, Page } from 'playwright-core';
import { createServer, defaultClientConditions } from 'vite';
import { callApi } from '../../packages/server/src/testing/call-api.ts';
import { chromiumMissing } from '../support/browser-page.ts';
import { click, field, Visitor } from '../support/dashboard/browser.ts';
import { suiteMs } from '../support/inbox.ts';
import { skipWhereMissing } from '../support/installed.ts';
import { godwit, type Json, Site } from '../support/site.ts';

const root = join(import.meta.dirname, '../..');
const folder = join(root, 'examples/tenants');
const password = 'a password that is long and random';
const file = join(folder, 'godwit.toml');
let browser: Browser;
let pageUrl: string;

class Product extends Site {
  /** The listeners for devices, pages and the backend. In a cluster, each is on another node. */
  urls: readonly string[] = [];
  adminUrl = '';
  /** Nodes on separate log servers cannot make their own admin token. */
  #token: string | undefined;

  async open(isCluster: boolean): Promise<void> {
    this.write('token-secret', `${'0123456789abcdef'.repeat(4)}\n`);
    const { urls, adminUrl } = await (isCluster
      ? this.#startCluster()
      : this.startWith(file, this.#settings('data')));
    Object.assign(this, { urls, adminUrl });
    const users = {
      'fridge-1': 'north',
      'fridge-2': 'north',
      loud: 'northwest',
      backend: undefined,
    };
    for (const [name, tenant] of Object.entries(users)) {
      const rights = { groups: [tenant ? 'fridges' : 'backend'], attributes: tenant && { tenant } };
      await callApi(
        this,
        'POST',
        '/users',
        { name, password, isRandom: true, ...rights },
        this.#token,
      );
    }
    await Promise.all([
      this.#run('backend.ts', urls[2]).says(/ready/),
      ...['fridge-1', 'fridge-2'].map(name =>
        this.#run('fridge.ts', name, urls[0]).says(/is connected/),
      ),
    ]);
  }

  /** The example's files, with free ports and a stream that fills quickly. */
  #settings(dataDir: string): string[] {
    return [
      ...['admin.port=0', 'listeners.0.port=0', 'listeners.1.port=0', 'listeners.2.port=0'],
      ...['limits.loopDelayMaxMs=0', 'streams.0.bytesMax=200000'],
      `acl.file=${join(folder, 'acl.toml')}`,
      `authenticators.1.secretFile=${this.path('token-secret')}`,
      `storage.dataDir=${this.path(dataDir)}`,
    ];
  }

  /** Starts three nodes with three homes. Their log servers are in memory. */
  async #startCluster() {
    const logs = new MemoryLogs(512 * 1024);
    this.#token = 'the-token-of-the-test';
    const token = [
      'name=test',
      `file=${this.write('token', this.#token)}`,
      'scopes.0=read',
      'scopes.1=write',
    ];
    const hash = await argon2Hash(password, { memoryKiB: 8, passes: 1 });
    const admin = ['name=admin', `passwordHash=${hash}`, 'scopes.0=read', 'scopes.1=write'];
    const nodes: ClusterNode[] = [];
    this.defer(() => Promise.all(nodes.map(node => node.close())));
    for (const node of 'abc') {
      const own = [
        ...['name=test', `node=${node}`, 'trustServers=true', 'homes=3'],
        // A busy test machine must not count as a sick one.
        'setAside=false',
        ...[0, 1, 2].map(at => `servers.${at}=nats://127.0.0.1:${at + 1}`),
        `link=127.0.0.1:${await freePort()}`,
      ].map(setting => `cluster.${setting}`);
      const config = await readConfig({
        file,
        set: [
          ...this.#settings(node),
          ...own,
          ...token.map(one => `admin.tokens.0.${one}`),
          ...admin.map(one => `admin.users.0.${one}`),
        ],
      });
      nodes.push(
        await ClusterNode.start(config, { write: line => this.onLine(line) }, systemClock, {
          connect: inbox => logs.connect(undefined, inbox),
        }),
      );
    }
    await until(() =>
      nodes
        .map(node => node.status())
        .every(one => one.nodes.length === 3 && one.problems.length === 0 && !one.sharesToMove),
    );
    return {
      urls: nodes.map((node, at) => node.urls[at]),
      adminUrl: nodes['abc'.indexOf(nodes[0].status().home!)].adminUrl,
    };
  }

  #run(program: string, ...args: string[]) {
    return this.spawn(
      process.execPath,
      ['--conditions=godwit-source', join(folder, program), ...args],
      { env: { PASSWORD: password } },
    );
  }

  async token(user: string, tenant: string): Promise<string> {
    return (await this.#run('token.ts', user, tenant, this.path('token-secret')).finish()).trim();
  }

  async page(user: string, tenant: string): Promise<Page> {
    const page = this.own(await browser.newPage());
    page.setDefaultTimeout(suiteMs);
    await page.goto(
      `${pageUrl}#${new URLSearchParams({ user, token: await this.token(user, tenant), broker: this.urls[1] })}`,
    );
    return page;
  }

  override ctl(...args: string[]): Promise<string> {
    return godwit(['ctl', ...args, '--url', this.adminUrl], '', {
      GODWIT_ADMIN_TOKEN: this.#token ?? '',
    });
  }

  override async items(path: string): Promise<Json[]> {
    return (await callApi(this, 'GET', path, undefined, this.#token))[1].items;
  }
}

async function defrost(page: Page, fridge: string): Promise<void> {
  await page.getByRole('row', { name: fridge }).getByRole('button').click();
  await page.getByText(`${fridge} is defrosting`).waitFor();
}

async function flood(product: Product, north: Page): Promise<void> {
  const devices = await Promise.all(
    [1, 2, 3, 4, 5, 6].map(n =>
      product.connectTo(product.urls[0], { clientId: `loud/${n}`, username: 'loud', password }),
    ),
  );
  const startMs = systemClock.monotonicMs();
  for (const device of devices)
    for (let n = 0; n < 200; n += 1) device.publish('fridges/loud/celsius', '9'.repeat(1900));
  await defrost(north, 'fridge-1');
  const alarm = async () => (await product.items('/alarms')).find(one => one.name === 'stream');
  await until(alarm);
  match(
    (await alarm()).message,
    /"readings" is full.* from the tenant "tenants\/northwest\/", above all .*loud/,
  );
  const [quiet, loud] = await product.items('/tenants');
  // Each of three homes may allow its burst, and the whole rate for two seconds.
  ok(
    loud.messagesIn <= 50 * ((systemClock.monotonicMs() - startMs) / 1000 + 9),
    `${loud.messagesIn}`,
  );
  deepEqual([quiet.pauses, quiet.refusals, loud.pauses > 0, loud.connections], [0, 0, true, 6]);
  match(
    await product.ctl('tenants', '--sort', 'bytesIn'),
    /northwest\/ +6 .*\ntenants\/north\/ +3 /,
  );
}

/** A person of another tenant asks the backend with MQTT.js, and names Response Topics of others. */
async function askFromOutside(product: Product): Promise<void> {
  const seen: string[] = [];
  const monitor = await product.connectTo(
    product.urls[2],
    { clientId: 'backend/monitor', username: 'backend', password },
    seen,
  );
  await monitor.subscribeAsync(['tenants/+/fridges/+/command', 'tenants/+/people/+/response/#']);
  const eve = await product.connectTo(product.urls[1], {
    clientId: 'eve',
    username: 'eve',
    password: await product.token('eve', 'east'),
  });
  for (const responseTopic of [
    'tenants/north/fridges/fridge-1/command',
    'people/ada/response/1',
    'people/eve/response/1',
  ])
    await eve.publishAsync('people/eve/defrost', '../fridge-1', {
      qos: 1,
      properties: { responseTopic },
    });
  await until(() => seen.length > 0);
  deepEqual(seen, ['tenants/east/people/eve/response/1 that is no name of a fridge']);
}

async function leave(product: Product): Promise<void> {
  const gone = 'tenants/north/';
  await product.ctl('client-limit', 'mountPoint', gone, 'connectionsMax=0', '--stored');
  await rejects(
    product.ctl('remove-tenant', gone),
    /users: 1\n {2}sessions: 2\n.*nothing was removed/s,
  );
  // The fridge that was sold has left a presence record of its own in this tenant.
  match(
    await product.ctl('remove-tenant', gone, '--yes'),
    /users: 1\n.*retained messages: 1\n.*presence records: 3\n.*"jwt".*"readings", until they are 7 days old/s,
  );
  await rejects(
    product.connectTo(product.urls[1], {
      clientId: 'ada',
      username: 'ada',
      password: await product.token('ada', 'north'),
    }),
  );
  equal(
    JSON.parse(await product.ctl('remove-tenant', gone, '--dry-run', '--json')).isComplete,
    true,
  );
  deepEqual((await product.items('/users')).map(one => one.name).sort(), [
    'backend',
    'fridge-1',
    'loud',
  ]);
}

async function removeInDashboard(product: Product, isCluster: boolean): Promise<void> {
  await using visitor = await Visitor.come(browser, product.adminUrl, {
    width: isCluster ? 1440 : 390,
    height: 900,
    colorScheme: 'light',
  });
  const { page } = visitor;
  page.setDefaultTimeout(suiteMs);
  await visitor.goTo('/tenants');
  if (isCluster) await visitor.signIn('admin', password);
  await field(page, 'Limits of tenants/northwest/').click();
  await field(page, 'Connections').fill('77');
  await click(page, 'Save');
  await page.getByText('Connections: 77').waitFor();
  await visitor.goTo('/tenants?sort=connections');
  await page.getByText('of 77').waitFor();
  deepEqual([await visitor.barriers(), await visitor.overhang()], [[], 0]);
  await click(page, 'Remove tenants/northwest/');
  await page.getByText('users: 1, sessions: 6').waitFor();
  await click(page, 'Remove the tenant');
  await page.getByRole('heading', { name: 'Removed tenants/northwest/', exact: true }).waitFor();
  deepEqual([await visitor.overhang(), visitor.faults()], [0, []]);
}

suite('fridges of several customers', {
  skip: skipWhereMissing(chromiumMissing),
  timeout: suiteMs,
}, () => {
  const fixture = new Fixture({ after });
  before(async () => {
    const server = await createServer({
      root: folder,
      cacheDir: fixture.path('vite'),
      configFile: false,
      logLevel: 'error',
      resolve: { conditions: ['godwit-source', ...defaultClientConditions] },
      server: { host: '127.0.0.1', port: await freePort(), fs: { allow: [root] } },
    });
    [pageUrl] = (await fixture.own(server).listen()).resolvedUrls!.local;
    browser = fixture.own(await Visitor.launch());
  });

  for (const isCluster of isLongRun ? [false, true] : [false]) {
    test(`one floods, a fridge is sold, and one leaves ${isCluster ? 'a cluster' : 'a broker'}`, async t => {
      const product = new Product(t);
      await product.open(isCluster);
      const north = await product.page('ada', 'north');
      await flood(product, north);
      await askFromOutside(product);
      const south = await product.page('bob', 'south');
      await product.ctl('change-user', 'fridge-1', '--attr', 'tenant=south');
      await product.ctl('unretain', 'tenants/north/fridges/fridge-1/#', '--yes');
      await north.getByRole('row', { name: 'fridge-1' }).waitFor({ state: 'hidden' });
      // The fridge's old session ends only when the fridge has connected again.
      await south.getByRole('row', { name: 'fridge-1' }).waitFor();
      await leave(product);
      await defrost(south, 'fridge-1');
      deepEqual(await south.locator('td:first-child').allInnerTexts(), ['fridge-1']);
      await removeInDashboard(product, isCluster);
    });
  }
});
