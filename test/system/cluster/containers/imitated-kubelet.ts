/**
 * Stands in for the kubelets and the DNS of the release `plant`. It runs pod N as a process on
 * machine N, runs the probes as the pod states them, and reports readiness to the real API server.
 * Where a kubelet would restart a container, it only records the reason.
 */
import { ok } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { systemClock as clock, sleep } from '@godwit/runtime';
import type { Shell } from '../../install/shell.ts';
import type { Machine } from '../machine.ts';
import { type Site, until } from '../site.ts';
import {
  commandLine,
  containerOf,
  localize,
  type Pod,
  type Probe,
  prepareSite,
  startNameServer,
  writeFiles,
} from './container.ts';

const core = 'api/v1/namespaces/default';
const slices = 'apis/discovery.k8s.io/v1/namespaces/default/endpointslices';

interface Endpoint {
  addresses: string[];
  conditions: { ready: boolean };
  targetRef: { name: string };
}

/** Calls the API server through `kubectl proxy`. */
async function api<T>(path: string, method = 'GET', body?: object): Promise<T> {
  const headers = body && { 'content-type': 'application/strategic-merge-patch+json' };
  const reply = await fetch(`http://127.0.0.1:8001/${path}`, {
    method,
    headers,
    body: JSON.stringify(body),
  });
  const text = await reply.text();
  ok(reply.ok, text);
  return JSON.parse(text);
}

/** The endpoints that a Service sends clients to, or has DNS names for. */
export async function endpointsOf(service: string): Promise<Endpoint[]> {
  const path = `${slices}?labelSelector=kubernetes.io/service-name=${service}`;
  const { items } = await api<{ items: { endpoints: Endpoint[] | null }[] }>(path);
  return items.flatMap(one => one.endpoints ?? []).filter(one => one.conditions.ready);
}

export const volumeOf = (machine: Machine): string => localize(machine, '/var/lib/godwit');

export function resizeVolume(machine: Machine, size: string | number): void {
  execFileSync('mount', ['-o', `remount,size=${size}`, volumeOf(machine)]);
}

export function say(text: string): void {
  console.log(`${Math.round(process.uptime())} s: ${text}`);
}

export class ImitatedKubelet {
  /** Each failed liveness probe, and each exit that nobody has asked for. */
  readonly failures: string[] = [];
  /** The names of the pods that were deleted, in order. */
  readonly deleted: string[] = [];
  readonly #site: Site;
  readonly #running = new Map<Machine, { pod: Pod; ending: AbortController }>();
  readonly #claimedSizes = new Map<Machine, string>();
  #hasStopped = false;

  constructor(site: Site) {
    this.#site = site;
    prepareSite(site);
    for (const path of site.machines.map(volumeOf)) {
      mkdirSync(path, { recursive: true });
      execFileSync('mount', ['-t', 'tmpfs', '-o', 'mode=700', 'none', path]);
      site.defer(() => site.powerOff().then(() => execFileSync('umount', ['--lazy', path])));
    }
  }

  /** Runs the pods until `stopping` aborts. */
  async run(shell: Shell, stopping: AbortSignal): Promise<void> {
    const hostsFile = this.#site.path('hosts');
    const nameServer = await startNameServer(`--addn-hosts=${hostsFile}`);
    this.#site.spawn('kubectl', ['proxy'], { env: shell.env, lifeMs: 0 });
    await until('the proxy answers', () => api('version'));
    while (!stopping.aborted) {
      for (const pod of (await api<{ items: Pod[] }>(`${core}/pods`)).items) this.#follow(pod);
      const lines = (await endpointsOf('plant-nodes')).map(
        ({ addresses, targetRef }) => `${addresses[0]} ${targetRef.name}.plant-nodes.default.svc\n`,
      );
      writeFileSync(hostsFile, lines.join(''));
      nameServer.signal('SIGHUP');
      await sleep(clock, 1_000, stopping);
    }
    this.#hasStopped = true;
  }

  /** Like `kubectl exec`. Resolves with the output, and rejects unless the command succeeds. */
  async exec(machine: Machine, ...command: string[]): Promise<string> {
    const container = containerOf(this.#running.get(machine)!.pod, 0);
    const service = machine.service(...commandLine(machine, { ...container, command }));
    service.start();
    ok((await service.exited) === 0, service.output);
    return service.output;
  }

  /** Runs one probe of the machine's pod once. */
  async passes(machine: Machine, kind: 'startup' | 'liveness' | 'readiness'): Promise<boolean> {
    const [container] = this.#running.get(machine)!.pod.spec.containers;
    const { exec, httpGet, tcpSocket, timeoutSeconds }: Probe = container[`${kind}Probe`];
    const signal = AbortSignal.timeout(timeoutSeconds * 1_000);
    try {
      if (exec) await this.exec(machine, 'timeout', `${timeoutSeconds}`, ...exec.command);
      else if (httpGet) {
        const { containerPort } = container.ports.find(({ name }) => name === httpGet.port)!;
        const url = `http://${machine.host}:${containerPort}${httpGet.path}`;
        return (await fetch(url, { signal, headers: { connection: 'close' } })).ok;
      } else {
        const socket = connect(tcpSocket!.port, machine.host);
        await once(socket, 'connect', { signal }).finally(() => socket.destroy());
      }
      return true;
    } catch {
      return false;
    }
  }

  #fail(reason: string): void {
    if (this.#hasStopped) return;
    say(reason);
    this.failures.push(reason);
  }

  #follow(pod: Pod): void {
    const { name, uid, deletionTimestamp } = pod.metadata;
    const machine = this.#site.machines[Number(name.at(-1))];
    const known = this.#running.get(machine);
    if (known?.pod.metadata.uid === uid) {
      if (deletionTimestamp) known.ending.abort();
    } else if (pod.spec.nodeName) {
      const ending = new AbortController();
      this.#running.set(machine, { pod, ending });
      this.#runPod(machine, pod, ending.signal).catch(error => this.#fail(`${error}`));
    }
  }

  async #runPod(machine: Machine, pod: Pod, ending: AbortSignal): Promise<void> {
    const { name } = pod.metadata;
    const { startupProbe } = pod.spec.containers[0];
    await this.#mount(machine, name);
    await report(machine, name, false);
    const container = containerOf(pod, 0);
    await until('the pod has its name', () =>
      this.exec(machine, 'getent', 'hosts', container.hostName),
    );
    const node = machine.service(...commandLine(machine, container));
    machine.node = node;
    node.start();
    void node.exited.then(
      code =>
        ending.aborted || this.#fail(`${name} exited with ${code}: ${node.output.slice(-1_000)}`),
    );
    await sleep(clock, (startupProbe.initialDelaySeconds ?? 0) * 1_000, ending);
    while (!ending.aborted && !(await this.passes(machine, 'startup')))
      await sleep(clock, startupProbe.periodSeconds * 1_000, ending);
    await Promise.all([
      this.#watchLiveness(machine, pod, ending),
      this.#watchReadiness(machine, pod, ending),
    ]);
    say(`${name} is deleted`);
    this.deleted.push(name);
    const kill = clock.after(pod.spec.terminationGracePeriodSeconds * 1_000, () =>
      node.signal('SIGKILL'),
    );
    await node.stop('SIGTERM');
    kill.cancel();
    await api(`${core}/pods/${name}?gracePeriodSeconds=0`, 'DELETE');
  }

  /** A volume takes the new size of its claim only here, as with a driver that cannot resize online. */
  async #mount(machine: Machine, pod: string): Promise<void> {
    type Claim = { spec: { resources: { requests: { storage: string } } } };
    const claim = await api<Claim>(`${core}/persistentvolumeclaims/data-${pod}`);
    const size = claim.spec.resources.requests.storage.replace('i', '');
    if (size !== this.#claimedSizes.get(machine)) resizeVolume(machine, size);
    this.#claimedSizes.set(machine, size);
    const { data } = await api<{ data: Record<string, string> }>(`${core}/configmaps/plant`);
    writeFiles(machine, { '/etc/godwit/godwit.toml': data['godwit.toml'] });
    rmSync(localize(machine, '/dev/shm/'), { recursive: true });
    mkdirSync(localize(machine, '/dev/shm/'));
  }

  async #watchLiveness(machine: Machine, pod: Pod, ending: AbortSignal): Promise<void> {
    while (!ending.aborted) {
      if (!(await this.passes(machine, 'liveness')))
        this.#fail(`${pod.metadata.name} failed its liveness probe`);
      await sleep(clock, pod.spec.containers[0].livenessProbe.periodSeconds * 1_000, ending);
    }
  }

  async #watchReadiness(machine: Machine, pod: Pod, ending: AbortSignal): Promise<void> {
    const { periodSeconds, failureThreshold } = pod.spec.containers[0].readinessProbe;
    let failures = failureThreshold;
    while (!ending.aborted) {
      const wasReady = failures < failureThreshold;
      failures = (await this.passes(machine, 'readiness')) ? 0 : failures + 1;
      const isReady = failures < failureThreshold;
      if (isReady !== wasReady) await report(machine, pod.metadata.name, isReady);
      await sleep(clock, periodSeconds * 1_000, ending);
    }
  }
}

async function report({ host }: Machine, pod: string, isReady: boolean): Promise<void> {
  say(`${pod} is ${isReady ? 'ready' : 'not ready'}`);
  const lastTransitionTime = new Date(clock.wallMs());
  const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime }];
  const status = { phase: 'Running', podIP: host, podIPs: [{ ip: host }], conditions };
  await api(`${core}/pods/${pod}/status`, 'PATCH', { status });
}
