/** What an operator has around a test site: the command line, the API and the guide's balancers. */
import { deepEqual, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { type Machine, Service, token } from './machine.ts';
import { type Site, until } from './site.ts';

export const balancerHost = '192.0.2.254';

/** The code blocks of one language on a page of docs/operate. */
export function guideBlocks(page: string, language: string): string[] {
  const text = readFileSync(new URL(`../../../docs/operate/${page}.md`, import.meta.url), 'utf8');
  const blocks = text.matchAll(new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, 'gs'));
  return Array.from(blocks, ([, block]) => block);
}

function balancerBlocks(language: string): string[] {
  return guideBlocks('cluster-balancers', language).map(block =>
    block.replaceAll('10.0.0.254', balancerHost).replaceAll('10.0.0.', '192.0.2.1'),
  );
}

/** Adds the guide's listener to each node, before the site starts. */
export function addBalancerListeners(site: Site): void {
  const listener = balancerBlocks('toml').find(block => block.includes('proxyProtocol'))!;
  const fields = listener.trim().split('\n').slice(1).join(', ');
  for (const machine of site.machines)
    machine.edit('godwit.toml', 'listeners = [', `$& { ${fields} },`);
}

/** Starts a balancer at `balancerHost`, configured as the guide prints it. */
export async function startBalancer(
  { machines: [a] }: Site,
  program: 'haproxy' | 'nginx',
  method: 'least' | 'weights' | 'sticky',
): Promise<Service> {
  const [base, least, weights, sticky] = balancerBlocks(program);
  const [main, nodes] = [a.path('balancer.conf'), a.path('nodes.conf')];
  writeFileSync(main, base);
  writeFileSync(nodes, { least, weights, sticky }[method]);
  const foreground = `daemon off; master_process off; error_log stderr; pid ${a.path('pid')};`;
  const balancer = new Service(
    program === 'haproxy'
      ? [program, '-db', '-f', main, '-f', nodes]
      : [program, '-e', 'stderr', '-g', foreground, '-c', main],
  );
  balancer.start();
  // A test connection would take a turn of the round robin. 075B is port 1883.
  await until(`${program} listens`, () => {
    ok(readFileSync('/proc/net/tcp', 'utf8').includes('00000000:075B'), balancer.output);
    return true;
  });
  return balancer;
}

/** Runs a command that uses the API of the machine's node. Resolves like `Machine.run`. */
export function command(machine: Machine, line: string): Promise<string> {
  return machine.run(...line.split(' '), '--token-file', machine.path('token'));
}

/** Calls the API, which is quicker than a command. Resolves with the status, a space and the body. */
export async function call(
  { host }: Machine,
  method: string,
  path: string,
  body: object = {},
): Promise<string> {
  const headers = {
    authorization: `Bearer ${token}`,
    'content-type': 'application/json',
    connection: 'close',
  };
  const request = { method, headers, body: JSON.stringify(body) };
  const response = await fetch(`http://${host}:9090/api/v1${path}`, request);
  return `${response.status} ${await response.text()}`;
}

/** Waits until the nodes have these numbers of clients. */
export async function expectClients(site: Site, expected: readonly number[]): Promise<void> {
  await until(`the nodes have ${expected} clients`, async () => {
    const response = await site.machines[0].get('/api/v1/drain');
    const { items } = (await response.json()) as { items: { clients: number }[] };
    deepEqual(
      items.map(({ clients }) => clients),
      expected,
    );
    return true;
  });
}

/** Waits until the node's readiness and its client port both are as given. */
export async function expectOpen(machine: Machine, isOpen: boolean): Promise<void> {
  await until(`node ${machine.name} is ${isOpen ? 'open' : 'closed'}`, async () => {
    const socket = connect(1883, machine.host);
    const [{ status }] = await Promise.allSettled([once(socket, 'connect')]);
    socket.destroy();
    return (status === 'fulfilled') === isOpen && (await machine.get('/readyz')).ok === isOpen;
  });
}
