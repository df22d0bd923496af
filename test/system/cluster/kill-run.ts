/**
 * Kills, freezes and unplugs parts of a cluster under the load of the crash test, whose ledger
 * counts what was lost or repeated. Whatever was hit comes back under load, too.
 */
import { equal, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { systemClock as clock, sleep } from '@godwit/runtime';
import { SeededRandom } from '@godwit/testkit';
import { Faults } from '../../support/crash/faults.ts';
import { RetainedStrand } from '../../support/crash/retained.ts';
import { Traffic } from '../../support/crash/traffic.ts';
import { WillStrand } from '../../support/crash/wills.ts';
import type { Machine, Service } from './machine.ts';
import { type Site, until } from './site.ts';

const port = 1883;
/** The load pauses when healing takes longer, so that it cannot starve a start on a busy machine. */
const healingLoadMs = 3_000;
const settleEvery = 5;

type Roles = Readonly<Record<'home' | 'door' | 'leader' | 'follower', Machine>>;

interface Blow {
  /** The machine whose node is out of service, if any. */
  readonly hit?: Machine;
  heal(): Promise<void>;
}

function kill(hit: Machine | undefined, ...services: Service[]): Blow {
  const killed = Promise.all(services.map(service => service.stop()));
  const heal = async (): Promise<void> => {
    await killed;
    for (const service of services) service.start();
  };
  return { hit, heal };
}

/** Stops a home without killing it. When it is back, it has to say that it writes no more. */
function suspend(home: Machine, set: (isSuspended: boolean) => void): Blow {
  const before = home.node.output.length;
  set(true);
  const heal = async (): Promise<void> => {
    set(false);
    await until('the old home says so', () =>
      home.node.output.includes('no longer the home and has stopped writing', before),
    );
  };
  return { hit: home, heal };
}

const blows = {
  home: ({ home }: Roles): Blow => kill(home, home.node),
  door: ({ door }: Roles): Blow => kill(door, door.node),
  'log server': ({ follower }: Roles): Blow => kill(undefined, follower.server),
  'log leader': ({ leader }: Roles): Blow => kill(undefined, leader.server),
  'home and log leader': ({ home, leader }: Roles): Blow => kill(home, home.node, leader.server),
  'frozen home': ({ home }: Roles): Blow =>
    suspend(home, isOn => home.node.signal(isOn ? 'SIGSTOP' : 'SIGCONT')),
  'unplugged home': ({ home }: Roles): Blow => suspend(home, isOn => home.plug(!isOn)),
};

/**
 * A client that abandons a CONNECT at one node and connects at another can be overtaken by its own
 * first attempt. The broker must then send 0x8E, so that is counted apart from the faults.
 */
export class ClusterFaults extends Faults {
  overtaken = 0;
  expectsMoves = false;

  override add(kind: string, evidence: string): void {
    if (evidence.endsWith(`DISCONNECT ${0x8e}`)) this.overtaken += 1;
    // 0x89 ends the connections of a share that moves.
    else if (!evidence.endsWith(`DISCONNECT ${0x89}`) || !this.expectsMoves)
      super.add(kind, evidence);
  }
}

export type BlowKind = keyof typeof blows;

/** Rejects when a promise was broken. Resolves with the seconds without service, for each blow. */
export async function killRun(
  site: Site,
  plan: readonly BlowKind[],
  seed: number,
): Promise<number[]> {
  const faults = new ClusterFaults();
  const random = new SeededRandom(seed);
  const context = { clock, random, faults };
  const traffic = new Traffic(context);
  const retained = new RetainedStrand(context);
  const strands = [traffic, retained, new WillStrand(context)];
  let targets = site.machines;
  await openBalancer(() => random.pick(targets));
  const load = (machines: readonly Machine[]): void => {
    targets = machines;
    for (const strand of strands) strand.up(port);
  };
  const outages: number[] = [];
  let home = await site.start();
  for (const kind of plan) {
    faults.cycle += 1;
    const door = random.pick(site.others(home));
    const roles = { home, door, leader: await site.leader(home), follower: home };
    for (const strand of strands) strand.down();
    load(site.machines);
    const { acknowledged } = traffic.ledger;
    await until('messages flow', () => traffic.ledger.acknowledged > acknowledged + 200);
    await sleep(clock, random.int(300, 1_200));
    const startMs = clock.monotonicMs();
    const { hit, heal } = blows[kind](roles);
    // Publishers go on sending into whatever is left of their connections.
    for (const strand of strands) if (strand !== traffic) strand.down();
    targets = site.machines.filter(machine => machine !== hit);
    await Promise.all(targets.map(machine => site.served(machine)));
    outages.push((clock.monotonicMs() - startMs) / 1000);
    load(targets);
    const relief = clock.after(healingLoadMs, () => {
      traffic.down();
      retained.down();
    });
    await heal();
    home = await site.healthy();
    relief.cancel();
    if (faults.cycle % settleEvery === 0 || faults.cycle === plan.length) {
      await Promise.all(strands.map(strand => strand.settle()));
    }
    const move = home === roles.home ? 'stayed' : 'moved';
    console.log(
      `${faults.cycle}. ${kind}: served after ${outages.at(-1)!.toFixed(1)} s, the home ${move}`,
    );
    equal(faults.total, 0, `seed ${seed}\n${faults}`);
  }
  const { acknowledged, delivered, repeated } = traffic.ledger;
  console.log(
    `${acknowledged} acknowledged, ${delivered} delivered, ${repeated} QoS 1 repeats, no faults`,
  );
  console.log(`${faults.overtaken} connections were overtaken by an abandoned one`);
  ok(delivered > acknowledged);
  return outages;
}

export async function openBalancer(pick: () => Machine, listenPort: number = port): Promise<void> {
  const server = createServer({ noDelay: true }, client => {
    const node = connect({ host: pick().host, port, noDelay: true });
    client.on('error', () => node.destroy()).pipe(node);
    node.on('error', () => client.destroy()).pipe(client);
  });
  await once(server.listen(listenPort, '127.0.0.1'), 'listening');
}
