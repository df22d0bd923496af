/** Trials of a cluster behind HAProxy and nginx, and of draining its nodes. */
import { deepEqual, match, rejects } from 'node:assert/strict';
import { connectAsync, type IClientOptions, type IDisconnectPacket, type MqttClient } from 'mqtt';
import type { Machine } from '../machine.ts';
import {
  addBalancerListeners,
  balancerHost,
  call,
  command,
  expectClients,
  expectOpen,
  startBalancer,
} from '../operator.ts';
import { clientOf, type Site, until } from '../site.ts';
import { type Trials, within } from '../trial.ts';

/** Connects clients of MQTT 3.1.1 and 5.0 through the balancer. They reconnect by themselves. */
async function connectCrowd(count: number, options: IClientOptions = {}): Promise<MqttClient[]> {
  const clients: MqttClient[] = [];
  for (let at = 0; at < count; at += 1) {
    const own = { clientId: `device-${at}`, protocolVersion: at % 2 === 0 ? 5 : 4 } as const;
    const client = await connectAsync(`mqtt://${balancerHost}`, {
      ...own,
      reconnectPeriod: 200,
      ...options,
    });
    clients.push(client.on('error', () => {}));
  }
  return clients;
}

async function dismiss(site: Site, clients: readonly MqttClient[]): Promise<void> {
  for (const client of clients) client.end(true);
  await expectClients(site, [0, 0, 0]);
}

async function drain(machine: Machine): Promise<void> {
  match(await call(machine, 'PUT', '/drain', { node: machine.name }), /^200/);
  await expectOpen(machine, false);
}

async function undrain(machine: Machine): Promise<void> {
  match(await call(machine, 'DELETE', `/drain?node=${machine.name}`), /^204/);
  await expectOpen(machine, true);
}

async function tryWeightsAndBackup(site: Site, program: 'haproxy' | 'nginx'): Promise<void> {
  const [a, b, c] = site.machines;
  const balancer = await startBalancer(site, program, 'weights');
  const clients = await connectCrowd(12);
  await expectClients(site, [8, 4, 0]);
  await Promise.all([a, b].map(drain));
  await expectClients(site, [0, 0, 12]);
  if (program === 'haproxy')
    await until('/readyz fails', () => /a is DOWN.*code: 503/.test(balancer.output));
  match(await call(c, 'PUT', '/drain', { node: 'c' }), /last one that admits/);
  await dismiss(site, clients);
  await Promise.all([undrain(a), undrain(b), balancer.stop()]);
}

async function tryLeastConnections(site: Site, program: 'haproxy' | 'nginx'): Promise<void> {
  const balancer = await startBalancer(site, program, 'least');
  const clients = await connectCrowd(12, { reconnectPeriod: 0 });
  await expectClients(site, [4, 4, 4]);
  await drain(site.machines[2]);
  await expectClients(site, [4, 4, 0]);
  await undrain(site.machines[2]);
  await until('the balancer uses c', () => !/c is DOWN(?!.*c is UP)/s.test(balancer.output));
  clients.push(...(await connectCrowd(4, { clientId: '' })));
  await expectClients(site, [4, 4, 4]);
  await Promise.all([dismiss(site, clients), balancer.stop()]);
}

async function trySticky(site: Site): Promise<void> {
  const balancer = await startBalancer(site, 'haproxy', 'sticky');
  const clients = await connectCrowd(6);
  await expectClients(site, [2, 2, 2]);
  await dismiss(site, clients);
  const returned = [
    ...(await connectCrowd(1, { clientId: 'device-1' })),
    ...(await connectCrowd(1, { clientId: 'device-4', protocolVersion: 4 })),
  ];
  await expectClients(site, [0, 2, 0]);
  await Promise.all([dismiss(site, returned), balancer.stop()]);
}

export const balancerTrials: Trials = {
  async balancers(site) {
    addBalancerListeners(site);
    await site.start();
    await trySticky(site);
    for (const program of ['haproxy', 'nginx'] as const) {
      await tryWeightsAndBackup(site, program);
      await tryLeastConnections(site, program);
    }
  },

  async 'drain-and-spread'(site) {
    const [a, , c] = site.machines;
    addBalancerListeners(site);
    await site.start();
    const balancer = await startBalancer(site, 'haproxy', 'least');
    const clients = await connectCrowd(12);
    match(await call(a, 'PUT', '/drain'), /^400 .*node is missing; expected one of a, b, c/);
    match(await command(a, 'ctl drain --node c --rate 2 --percent 50'), /^0 .*clients left: 2/s);
    await until('the balancer drops c', () => balancer.output.includes('c is DOWN'));
    await expectClients(site, [5, 5, 2]);
    match(await command(a, 'ctl undrain --node c'), /^0 /);
    await until('the balancer uses c', () => balancer.output.includes('c is UP'));
    match(await command(c, 'cluster spread --rate 10'), /^0 /);
    await expectClients(site, [4, 4, 4]);
    await dismiss(site, clients);

    const home = await site.healthy();
    const [door, other] = site.others(home);
    const client = await clientOf(door);
    const told = new Promise<IDisconnectPacket>(resolve => client.once('disconnect', resolve));
    match(await command(door, `ctl drain --node ${door.name} --to ${other.host}:1883`), /^0 /);
    const { reasonCode, properties } = await told;
    deepEqual([reasonCode, properties?.serverReference], [0x9c, `${other.host}:1883`]);
    // The drain survives a takeover, and ends with the drained process.
    await home.node.stop('SIGTERM');
    await site.served(other);
    await until('new clients are redirected', () =>
      rejects(clientOf(door), { code: 0x9c }).then(() => true),
    );
    await door.node.stop('SIGTERM');
    door.node.start();
    await site.served(door);
  },

  async 'power-loss-behind-haproxy'(site) {
    addBalancerListeners(site);
    const home = await site.start();
    await startBalancer(site, 'haproxy', 'least');
    const clients = await connectCrowd(30, { keepalive: 20 });
    const returns = clients.map(client => new Promise(resolve => client.once('connect', resolve)));
    home.plug(false);
    await within(40, 'all are back', Promise.all(returns));
  },
};
