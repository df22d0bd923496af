/** Lets a process on a machine of a test site stand in for a container. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { conditionsOf, launcher, type Machine, Service } from '../machine.ts';
import { balancerHost } from '../operator.ts';
import { type Site, until } from '../site.ts';

/** `{podIP}` in a variable stands for the machine's current address. */
export interface Container {
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly hostName: string;
}

export interface Probe {
  exec?: { command: string[] };
  httpGet?: { path: string; port: string };
  tcpSocket?: { port: number };
  initialDelaySeconds?: number;
  periodSeconds: number;
  timeoutSeconds: number;
  failureThreshold: number;
}

export interface Pod {
  metadata: { name: string; uid: string; deletionTimestamp?: string };
  spec: {
    subdomain: string;
    nodeName?: string;
    terminationGracePeriodSeconds: number;
    containers: {
      command?: string[];
      args?: string[];
      env: { name: string; value?: string; valueFrom?: { fieldRef: { fieldPath: string } } }[];
      ports: { name: string; containerPort: number }[];
      startupProbe: Probe;
      livenessProbe: Probe;
      readinessProbe: Probe;
    }[];
  };
}

/** Fills in fields and variables as a kubelet does. */
export function containerOf({ metadata, spec }: Pod, index: number): Container {
  const { command = ['godwit'], args = [], env: variables } = spec.containers[index];
  const fields: Record<string, string> = {
    'metadata.name': metadata.name,
    'spec.nodeName': `host-of-${metadata.name}`,
    'status.podIP': '{podIP}',
  };
  const env: Record<string, string> = {};
  const expand = (text: string): string =>
    text.replace(/\$\$|\$\((\w+)\)/g, (_, name) => (name ? env[name] : '$'));
  for (const { name, value = '', valueFrom } of variables) {
    env[name] = valueFrom ? fields[valueFrom.fieldRef.fieldPath] : expand(value);
  }
  const hostName = `${metadata.name}.${spec.subdomain}.default.svc`;
  return { command: [...command, ...args].map(expand), env, hostName };
}

/** Turns the paths of a container into those of a machine. All machines share the certificates. */
export function localize({ folder, host }: Machine, text: string): string {
  return text
    .replace(
      /\/(etc\/godwit(-nodes)?|var\/lib\/|dev\/shm\/)/g,
      (path, _, isShared) => (isShared ? dirname(folder) : folder) + path,
    )
    .replaceAll('{podIP}', host);
}

export function commandLine(machine: Machine, { command, env }: Container): string[] {
  const variables = Object.entries(env).map(pair => pair.join('='));
  const path = `PATH=${dirname(machine.folder)}:${dirname(process.execPath)}:${process.env.PATH}`;
  const own = [...variables, ...command].map(text => localize(machine, text));
  return ['env', path, `NODE_OPTIONS=${conditionsOf(launcher).join(' ')}`, ...own];
}

/** Creates the programs and folders that an image has, and points DNS at `startNameServer`. */
export function prepareSite(site: Site): void {
  symlinkSync(launcher, join(site.folder, 'godwit'));
  symlinkSync(process.env.NATS_SERVER!, join(site.folder, 'nats-server'));
  for (const machine of site.machines) {
    for (const folder of ['/etc/godwit', '/etc/godwit-nodes', '/dev/shm/']) {
      mkdirSync(localize(machine, folder), { recursive: true });
    }
  }
  // The mount is private to the namespaces of this run.
  writeFileSync(site.path('resolv.conf'), `nameserver ${balancerHost}\n`);
  execFileSync('mount', ['-n', '--bind', site.path('resolv.conf'), '/etc/resolv.conf']);
}

/** @param files texts by their path in the container */
export function writeFiles(machine: Machine, files: Readonly<Record<string, string>>): void {
  for (const [path, text] of Object.entries(files)) {
    writeFileSync(localize(machine, path), localize(machine, text));
  }
}

/** Starts dnsmasq, which knows only the names that `options` give it. */
export async function startNameServer(...options: string[]): Promise<Service> {
  const server = new Service([
    ...'dnsmasq -d -C /dev/null -R -h --local=/#/'.split(' '),
    ...options,
  ]);
  server.start();
  await until('names resolve', () => server.output.includes('started'));
  return server;
}
