/** What operators do to machines on a bad day, and whether the printed advice leads out of it. */
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { type Fleet, printed } from '../fleet.ts';
import type { Machine } from '../machine.ts';
import { clientOf, until } from '../site.ts';
import type { Trials } from '../trial.ts';
import { expectNoLoss, joined, login, trial } from './machine-trials.ts';

export const serve: readonly string[] = ['serve', '-c', 'godwit.toml'];

export async function newToken(fleet: Fleet, machine: Machine): Promise<string> {
  return /join (\S+)\n/.exec(await fleet.run(machine, ...printed('cluster token')))![1];
}

/** Waits until the status, asked for without a login, matches. Resolves with its exit code and text. */
export function statusShows(fleet: Fleet, machine: Machine, expected: RegExp): Promise<string> {
  return until(`the status shows ${expected}`, async () => {
    const text = await fleet.run(machine, ...printed('cluster status'));
    match(text, expected);
    return text;
  });
}

/** The arguments of the first `join` that a refusal advises. */
function advisedJoin(refusal: string, token: string): string[] {
  return /"godwit (cluster join [^"]+)"/.exec(refusal)![1].replace('TOKEN', token).split(' ');
}

export const operatorTrials: Trials = {
  'closed-port-and-new-address': trial(async running => {
    const { fleet } = running;
    const [first, second, third] = fleet.members;
    const rule = `to ${third.host} ipproto tcp dport 1885 blackhole`;
    first.ip(`rule add ${rule}`);
    await statusShows(
      fleet,
      second,
      /^1 .*m1: cannot connect to port 1885 of machine m3.*firewall/s,
    );
    first.ip(`rule del ${rule}`);
    await statusShows(fleet, second, /^0 /);
    doesNotMatch(first.node.output, /handshake error/);

    equal(await third.node.stop('SIGTERM'), 0);
    third.host = '192.0.2.99';
    third.ip('addr flush dev eth0');
    third.ip(`addr add ${third.host}/24 dev eth0`);
    const refusal = await fleet.run(third, ...serve);
    await fleet.enrol(third, advisedJoin(refusal, await newToken(fleet, third)), joined);
    doesNotMatch(readFileSync(`/proc/${third.node.pid}/cmdline`, 'utf8'), /godwit1/);
    await expectNoLoss(running);
  }),

  /** Two dead log servers have a vote each, which leaves the other two without a majority. */
  'failed-replacement': trial(async running => {
    const { fleet, load } = running;
    const [first, , third] = fleet.members;
    await fleet.powerOff(third);
    await load.flows();
    const token = await newToken(fleet, first);
    const failing = await fleet.add('m4');
    const prepared = await fleet.run(
      failing,
      'cluster',
      'join',
      token,
      '--replace',
      'm3',
      '--no-start',
    );
    match(prepared, /^0 /);
    // Its log server gets a vote, but its node cannot take part and so never becomes a member.
    failing.node = fleet.start(failing, ...serve);
    await until('its log server starts', () => /starting the log server/.test(failing.node.output));
    failing.node.signal('SIGSTOP');
    const monitor = [
      '-e',
      'fetch("http://127.0.0.1:1888/jsz").then(a=>a.text()).then(console.log)',
    ];
    await until('four log servers vote', async () => {
      const asking = first.service(process.execPath, ...monitor);
      asking.start();
      await asking.exited;
      return JSON.parse(asking.output).meta_cluster.cluster_size === 4;
    });
    await statusShows(fleet, first, /m3-\w+ still has a vote/);
    await fleet.powerOff(failing);
    fleet.members = fleet.members.filter(one => one !== third);
    await statusShows(fleet, first, /node m4 is down/);
    const command = printed('cluster join TOKEN --replace NAME', { TOKEN: token, NAME: 'm4' });
    await fleet.enrol(await fleet.add('m5'), command, joined);
    await expectNoLoss(running);
  }),

  'last-survivor': trial(async running => {
    const { fleet, load } = running;
    const [first, second, third] = fleet.members;
    await load.stop();
    await until('the copies are complete', async () => {
      const { nodes } = await third.status();
      return nodes.every(({ lagRecords }) => lagRecords === 0);
    });
    match(await fleet.run(third, 'cluster', 'recover', '--yes'), /^1 .*3 of 3 are running/);
    await Promise.all([fleet.powerOff(second), fleet.powerOff(third)]);
    console.log(await statusShows(fleet, first, /m2 +down.*m3 +down.*godwit cluster recover/s));
    match(
      await fleet.run(first, 'cluster', 'recover', '--yes'),
      /^1 .*What is lost.*stop it first/s,
    );
    await first.node.stop('SIGTERM');
    match(await fleet.run(first, 'cluster', 'recover'), /^1 .*What is lost.*give --yes/s);
    const recover = [...printed('cluster recover'), '--yes'];
    const [text, TOKEN] = await fleet.enrol(first, recover, /.*join (godwit1\S+)\n.*listening/s);
    console.log(text);
    await (await clientOf(first, login)).endAsync();
    const command = printed('cluster join TOKEN', { TOKEN });
    for (const machine of [second, third]) {
      match(await fleet.run(machine, ...command), /^1 .*another cluster.*godwit cluster reset/);
      console.log(await fleet.run(machine, ...printed('cluster reset'), '--yes'));
      deepEqual(
        readdirSync(machine.path('data')).filter(name => /^(copy|cluster)/.test(name)),
        [],
      );
      await fleet.enrol(machine, command, machine === third ? joined : /waiting for 1 more/);
    }
    await fleet.healthy();
    await statusShows(fleet, third, /^1 .*all flows are paused/s);
    const access = ['--token-file', first.path('token')];
    match(await fleet.run(first, 'ctl', 'status', ...access), /all flows are paused/);
    match(await fleet.run(first, 'ctl', 'flows', 'continue', ...access), /^0 /);
    await statusShows(fleet, third, /^0 /);
    equal(await load.readQueue(), load.sent);
    console.log(`all ${load.sent} acknowledged messages were in the survivor's copies`);

    const fourth = await fleet.add('m4');
    await fleet.enrol(fourth, command, joined);
    await fourth.node.stop('SIGTERM');
    match(await fleet.run(fourth, ...printed('cluster leave')), /^0 .*m4 has left/s);
    equal(existsSync(fourth.path('data/cluster/ca.key')), false);
  }),
};
