/** The cluster of the chart and of the Compose file: read by the real tools, then run as processes. */

import { equal, rejects } from 'node:assert/strict';
import { readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { eventually } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { chartFolder } from '../../../tools/distribution/chart.ts';
import { condaPrograms, debianProgram } from '../../support/install.ts';
import { startControlPlane } from '../install/control-plane.ts';
import { root, Shell } from '../install/shell.ts';
import { type Container, containerOf, type Pod } from './containers/container.ts';
import type { Deployment } from './containers/container-run.ts';
import { runIsolated } from './isolated.ts';
import { guideBlocks } from './operator.ts';
import { runService } from './service-run.ts';

function filesIn(
  folder: string,
  mountPath: string,
  names = readdirSync(folder),
): Record<string, string> {
  return Object.fromEntries(
    names.map(name => [join(mountPath, name), readFileSync(join(folder, name), 'utf8')]),
  );
}

/** Installs the chart with a container for each log server. The trial `guest` runs the usual kind in real pods. */
async function installChart(): Promise<Deployment> {
  await using fixture = new Fixture();
  const shell = await startControlPlane(fixture);
  const get = async (what: string) => JSON.parse(await shell.run('kubectl', 'get', what, '-ojson'));
  const set = (value: string) =>
    shell.run('helm', 'upgrade', 'plant', chartFolder, '--reuse-values', '--set', value);
  symlinkSync(join(root, 'distribution'), join(shell.folder, 'distribution'));
  const tokens =
    'tokens = [{ name = "admin", file = "/etc/godwit-nodes/token", scopes = ["read", "write"] }]';
  shell.write(
    'cluster-values.yaml',
    `${guideBlocks('cluster', 'yaml')[0].trimEnd()}\n  ${tokens}\n`,
  );
  const commands = guideBlocks('cluster', 'sh').find(block => block.startsWith('helm install'))!;
  await shell.run('sh', '-ec', withCertificates(commands.split('\n')[0]));
  // All three are scheduled although none is ready.
  await eventually(async () =>
    equal(await shell.run('kubectl', 'get', 'pods', '-ojsonpath={..nodeName}'), 'node node node'),
  );
  await rejects(set('cluster.machines=3'), /cannot change from or to 0/);
  const pods: Pod[] = (await get('pods')).items;
  const files: Record<string, string> = {};
  for (const [name, text] of Object.entries<string>((await get('configmap/plant')).data))
    files[`/etc/godwit/${name}`] = text;
  await rejects(set('cluster.secretName='), /cluster.secretName must name/);
  return {
    files: {
      ...files,
      ...filesIn(shell.folder, '/etc/godwit-nodes', ['ca.crt', 'tls.crt', 'tls.key', 'token']),
    },
    machines: pods.map(pod => ({ node: containerOf(pod, 0), server: containerOf(pod, 1) })),
    access: '--token-file /etc/godwit-nodes/token',
    serverProbe: pods[0].spec.containers[1].startupProbe.exec?.command,
    reloadsCertificates: true,
  };
}

/** Turns the manual's install into one with a container for each log server. */
function withCertificates(install: string): string {
  return `key="-newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc"
openssl req -x509 $key -subj /CN=plant-authority -days 3650 -keyout ca.key -out ca.crt
openssl req -x509 $key -subj /CN=plant -days 825 -CA ca.crt -CAkey ca.key -keyout tls.key -out tls.crt \\
  -addext basicConstraints=CA:FALSE \\
  -addext 'subjectAltName=DNS:plant-0,DNS:plant-1,DNS:plant-2,DNS:*.plant-nodes.default.svc'
openssl rand -hex 24 > token
kubectl create secret generic plant-nodes --from-file=ca.crt --from-file=tls.crt --from-file=tls.key --from-file=token
${install} --set cluster.machines=0,cluster.homes=3,cluster.secretName=plant-nodes`;
}

async function readComposeFile(file: string): Promise<Deployment> {
  const shell = new Shell(join(root, 'distribution/cluster'));
  const compose = join(condaPrograms('docker-compose=5.5.1'), 'docker-compose');
  const { services } = JSON.parse(
    await shell.run(compose, '-f', file, 'config', '--format', 'json'),
  );
  const imageEntry = ['sh', join(root, 'distribution/entrypoint.sh')];
  const container = (hostName: string): Container => {
    const { build, entrypoint, command, environment: env = {} } = services[hostName];
    return { hostName, env, command: [...(entrypoint ?? (build ? imageEntry : [])), ...command] };
  };
  const files = filesIn(shell.folder, '/etc/godwit');
  const config = files[`/etc/godwit/${file === 'compose.yaml' ? 'godwit' : 'machines'}.toml`];
  return {
    files: { ...files, '/etc/godwit/godwit.toml': config },
    machines: ['a', 'b', 'c'].map(name => ({
      node: container(name),
      server: services[`log-${name}`] && container(`log-${name}`),
    })),
    access: '--token-file /etc/godwit-nodes/token',
    setup: container('secrets'),
    balancer: container('balancer'),
  };
}

const deployments = {
  'Helm with containers for NATS': installChart,
  Compose: () => readComposeFile('machines.yaml'),
  'Compose with containers for NATS': () => readComposeFile('compose.yaml'),
};
const skip = process.platform !== 'linux' && 'network namespaces need Linux';

suite('a cluster in containers', { concurrency: 2, skip, timeout: 900_000 }, () => {
  for (const [name, deploy] of Object.entries(deployments)) {
    test(`from ${name} starts, and keeps its data at new addresses`, async t => {
      debianProgram('dnsmasq', 'dnsmasq-base');
      debianProgram('wget');
      const fixture = new Fixture(t);
      const { folder } = fixture;
      const file = join(folder, 'deployment.json');
      writeFileSync(file, JSON.stringify(await deploy()));
      const output: string[] = [];
      const program = join(import.meta.dirname, 'containers/container-run.ts');
      equal(await runIsolated(program, [file], text => output.push(text)), 0, output.join(''));
    });
  }
});

const needsRoot = skip || (process.getuid?.() !== 0 && 'mounts need root');

suite('a pod that is set aside', { skip: needsRoot }, () => {
  for (const name of ['first-pod', 'last-pod', 'max-unavailable', 'broken-disks']) {
    test(name, { timeout: 900_000 }, async () => {
      debianProgram('dnsmasq', 'dnsmasq-base');
      debianProgram('strace');
      const program = join(import.meta.dirname, 'containers/sick-pod-run.ts');
      equal(await runIsolated(program, [name], text => process.stdout.write(text)), 0);
    });
  }
});

test("the package's service founds, leaves and joins a cluster", { skip: needsRoot }, async t => {
  await runService(new Fixture(t).folder);
});
