/**
 * A real Kubernetes API server, controller manager and scheduler, with one node. Unless the caller
 * starts a kubelet, pods are created and scheduled but never run.
 */

import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { delimiter, join } from 'node:path';
import { eventually } from '@godwit/testkit';
import type { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { condaPrograms } from '../../support/install.ts';
import { Shell } from './shell.ts';

export const programs: string = condaPrograms(
  'etcd=3.4.16',
  'kubernetes-server=1.34.3',
  'kubernetes-client=1.34.3',
  'kubernetes-helm=4.2.0',
);

/** A node whose kubelet registers it under the name `node`. */
interface RealNode {
  /** The address at which the node reaches the API server. */
  readonly address: string;
  /** The node's block devices, such as `vdb`. Each becomes a volume. */
  readonly disks: readonly string[];
}

/**
 * Resolves to a shell whose `kubectl` and `helm` use the new cluster. `fixture` stops it.
 * @param gates further feature gates to turn on
 */
export async function startControlPlane(
  fixture: Fixture,
  node?: RealNode,
  gates: readonly string[] = [],
): Promise<Shell> {
  const featureGates = ['PodTopologyLabelsAdmission', ...gates].map(name => `${name}=true`).join();
  const address = node?.address ?? '127.0.0.1';
  const { folder } = fixture;
  const kubeconfig = join(folder, 'kubeconfig');
  const PATH = programs + delimiter + process.env.PATH;
  const shell = new Shell(folder, undefined, { PATH, HOME: folder, KUBECONFIG: kubeconfig });
  const start = (name: string, flags: Record<string, unknown>): void => {
    const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
    fixture.spawn(join(programs, name), args, { cwd: folder, lifeMs: 0 });
  };
  const etcd = `http://127.0.0.1:${await freePort()}`;
  const port = await freePort();
  writeCredentials(shell, `https://${address}:${port}`);
  start('etcd', {
    'listen-client-urls': etcd,
    'advertise-client-urls': etcd,
    'listen-peer-urls': 'http://127.0.0.1:0',
    'unsafe-no-fsync': true,
  });
  start('kube-apiserver', {
    'etcd-servers': etcd,
    'bind-address': address,
    'advertise-address': address,
    'secure-port': port,
    'service-cluster-ip-range': '203.0.113.0/24',
    'kubelet-preferred-address-types': 'InternalIP',
    'feature-gates': featureGates,
    'cert-dir': '.',
    'token-auth-file': 'tokens.csv',
    'endpoint-reconciler-type': 'none',
    'disable-admission-plugins': 'ServiceAccount,TaintNodesByCondition',
    'service-account-issuer': 'godwit-tests',
    'service-account-key-file': 'signing.key',
    'service-account-signing-key-file': 'signing.key',
  });
  await eventually(() => shell.run('kubectl', 'get', '--raw', '/readyz'));
  const client = { kubeconfig, 'secure-port': 0, 'leader-elect': false };
  start('kube-scheduler', client);
  start('kube-controller-manager', {
    ...client,
    controllers:
      'statefulset,garbagecollector,persistentvolume-binder,pvc-protection,endpointslice,disruption',
    'feature-gates': featureGates,
    'flex-volume-plugin-dir': 'plugins',
  });
  shell.write('hardware.json', { apiVersion: 'v1', kind: 'List', items: hardware(node) });
  await shell.run('kubectl', 'create', '-f', 'hardware.json');
  return shell;
}

function writeCredentials(shell: Shell, server: string): void {
  const token = randomUUID();
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const name = 'test';
  shell.write('signing.key', `${privateKey.export({ type: 'pkcs1', format: 'pem' })}`);
  shell.write('tokens.csv', `${token},${name},1\n`);
  shell.write('kubeconfig', {
    'current-context': name,
    contexts: [{ name, context: { cluster: name, user: name } }],
    users: [{ name, user: { token } }],
    clusters: [
      {
        name,
        cluster: { server, 'certificate-authority': 'apiserver.crt' },
      },
    ],
  });
}

/** A default storage class that allows resizing, its volumes, and a node unless there is a real one. */
function hardware(node: RealNode | undefined): object[] {
  const annotations = { 'storageclass.kubernetes.io/is-default-class': 'true' };
  const disks = node?.disks ?? Array.from({ length: 24 }, (_, index) => `disk-${index}`);
  const key = 'kubernetes.io/hostname';
  const nodeSelectorTerms = [{ matchExpressions: [{ key, operator: 'Exists' }] }];
  const imitatedNode = {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name: 'node', labels: { [key]: 'node' } },
    status: { allocatable: { cpu: 16, memory: '64Gi', pods: 100 } },
  };
  return [
    ...(node ? [] : [imitatedNode]),
    {
      apiVersion: 'storage.k8s.io/v1',
      kind: 'StorageClass',
      metadata: { name: 'disks', annotations },
      provisioner: 'kubernetes.io/no-provisioner',
      allowVolumeExpansion: true,
    },
    ...disks.map(name => ({
      apiVersion: 'v1',
      kind: 'PersistentVolume',
      metadata: { name },
      spec: {
        storageClassName: 'disks',
        accessModes: ['ReadWriteOnce'],
        capacity: { storage: '8Gi' },
        local: { path: `/dev/${name}`, fsType: 'ext4' },
        nodeAffinity: { required: { nodeSelectorTerms } },
      },
    })),
  ];
}
