import { deepEqual, doesNotMatch, equal, match, rejects } from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { connectTls } from '@godwit/transport/node';
import { ConfigError } from '../config/config-error.ts';
import { readNodeCertificates } from '../config/files/node-certificates.ts';
import { loadConfig } from '../config/load-config.ts';
import { HomeServer } from '../home/home-server.ts';
import { type CertificateRequest, issueCertificate } from '../issue-certificate.ts';
import { Reloader } from '../reload/reloader.ts';
import { TestCluster } from '../testing/test-cluster.ts';
import { HomeTerm } from './failover/home-term.ts';

function issue(more: Partial<CertificateRequest> = {}) {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const key = `${privateKey.export({ type: 'pkcs8', format: 'pem' })}`;
  return {
    key,
    cert: issueCertificate({ key, commonName: 'ca', untilMs: Date.UTC(2200), ...more }),
  };
}

test('a node without a home reports a broken configuration, and applies the corrected one', async () => {
  await using cluster = new TestCluster();
  await cluster.add('a');
  const node = cluster.node('a');
  const text = readFileSync(cluster.path('a.toml'), 'utf8');
  cluster.write('a.toml', `${text}unknown = 1`);
  await rejects(node.reread(), ConfigError);
  match(node.status().problems.join(), /the configuration stays as it was/);
  cluster.write(
    'a.toml',
    `${text.replace(/level = .*/, 'level = "error"')}[[listeners]]\nhost = "127.0.0.1"\nport = 0`,
  );
  deepEqual(await node.reread(), []);
  doesNotMatch(node.status().problems.join(), /configuration|certificate/);
  deepEqual([node.urls.length, node.log.has('error')], [2, true]);
});

test('the ports of a node present renewed certificates after a reload or a change of the files', async t => {
  const watch = t.mock.method(Reloader.prototype, 'watch', () => null);
  const files = 'cert = "@/cert.pem"\nkey = "@/key.pem"';
  await using cluster = new TestCluster(
    `ca = "@/ca.pem"\n${files}\n[[listeners]]\ntype = "mqtts"\nhost = "127.0.0.1"\nport = 0\n${files}`,
  );
  const signer = issue();
  const renew = (name: string): void => {
    const { key, cert } = issue({ signer, commonName: 'a', altNames: ['DNS:a', `DNS:${name}`] });
    cluster.write('key.pem', key);
    cluster.write('cert.pem', cert);
  };
  cluster.write('ca.pem', signer.cert);
  renew('first');
  await cluster.add('a');
  const node = cluster.node('a');
  const config = (
    await loadConfig({
      file: cluster.path('a.toml'),
      set: [`storage.dataDir=${cluster.dataDir('a')}`],
    })
  ).cluster!;
  const { pem } = readNodeCertificates(config)!;
  for (const [serverName, reload] of [
    ['second', () => node.reread()],
    ['third', () => Promise.all(watch.mock.calls.map(call => call.arguments[1]!()))],
  ] as const) {
    renew(serverName);
    await reload();
    for (const address of [config.link, node.urls[1]]) {
      const port = Number(address.split(':').at(-1));
      (await connectTls({ host: '127.0.0.1', port, tls: { ...pem, serverName } })).destroy();
    }
  }
});

test('a node that preloads a home watches the file of the rules', async t => {
  const rules = new Fixture(t).write('rules', 'topic read #');
  await using cluster = await TestCluster.start(`[acl]\nmosquittoFile = '${rules}'`);
  t.mock.getter(HomeTerm.prototype, 'items', () => 10_000);
  const { mock } = t.mock.method(Reloader.prototype, 'watch');
  const { home } = cluster;
  await cluster.api('PUT', '/drain', { node: home });
  await cluster.until(() => mock.calls.some(call => call.arguments[0].includes(rules)));
  equal(cluster.home, home);
});

for (const [state, ending] of [
  ['valid', ''],
  ['broken', 'unknown = 1'],
]) {
  test(`a reload reaches a recovering home, whose configuration file is ${state} by then`, async t => {
    await using cluster = new TestCluster('[auth]\nallowAnonymous = "always"\n');
    const { begin } = HomeServer.prototype;
    const { mock } = t.mock.method(
      HomeServer.prototype,
      'begin',
      async function (this: HomeServer) {
        const text = readFileSync(cluster.path('a.toml'), 'utf8').replace('always', 'never');
        cluster.write('a.toml', text);
        await cluster.node('a').reread();
        cluster.write('a.toml', text + ending);
        return begin.call(this);
      },
    );
    await cluster.add('a');
    await cluster.until(() => mock.callCount() > 0);
    const server = await cluster.wait(mock.calls[0].result!);
    await cluster.pass(2_000);
    deepEqual(
      [server.config, server.loaded!.config].map(({ auth }) => auth.allowAnonymous),
      ['never', 'never'],
    );
    deepEqual([cluster.home, mock.callCount(), server.faults.length], ['a', 1, ending ? 1 : 0]);
  });
}
