/** Six machines in three zones lose each zone in turn, while sessions keep a ledger of messages. */
import { deepEqual, equal, match } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { connect, type IClientOptions } from 'mqtt';
import { Fleet, printed } from '../fleet.ts';
import { type Machine, token } from '../machine.ts';
import { NumberedLoad } from '../numbered-load.ts';
import { until } from '../site.ts';
import { type Trials, within } from '../trial.ts';
import { joined } from './machine-trials.ts';

const settings = `listeners = [{ host = "0.0.0.0" }]
auth.allowAnonymous = "always"
limits.queueMessagesMax = 1_000_000
storage.dataDir = "data"
[admin]
host = "0.0.0.0"
port = 9090
tokens = [{ name = "test", file = "token", scopes = ["metrics", "read"] }]
`;

/** The first three machines are in two zones, so the logs have to move as the others join. */
async function form(fleet: Fleet): Promise<void> {
  const first = await fleet.add('north-1');
  writeFileSync(first.path('token'), token);
  writeFileSync(first.path('godwit.toml'), settings);
  const init = printed('cluster init --zone ZONE', { ZONE: 'North' });
  const [, TOKEN] = await fleet.enrol(first, init, /join (\S+)\n.*listening/s);
  const join = async (name: string): Promise<void> => {
    const command = printed('cluster join TOKEN --zone ZONE', { TOKEN, ZONE: name.split('-')[0] });
    await fleet.enrol(await fleet.add(name), command, joined);
  };
  await Promise.all(['north-2', 'south-1'].map(join));
  await statusSays(
    fleet,
    /^0 .*homes 0, 1, 2 lose their quorum.*not survive the loss of zone north\./s,
  );
  equal(await first.metric('godwit_cluster_critical_zones'), 1);
  await Promise.all(['south-2', 'west-1', 'west-2'].map(join));
}

async function statusSays(fleet: Fleet, expected: RegExp): Promise<void> {
  const text = await until(`the status says ${expected}`, async () => {
    await fleet.healthy();
    const output = await fleet.run(fleet.members[0], 'cluster', 'status');
    match(output, expected);
    return output;
  });
  console.log(text);
}

/** Connects stored sessions that subscribe to the ledger. Resolves with the numbers that each gets. */
function readers(options: IClientOptions): Promise<Set<number>[]> {
  const read = async (_: unknown, at: number): Promise<Set<number>> => {
    const received = new Set<number>();
    await connect({ ...options, clientId: `reader-${at}`, clean: false, resubscribe: false })
      .on('error', () => {})
      .on('message', (_topic, payload) => received.add(Number(payload)))
      .subscribeAsync('numbers', { qos: 1 });
    return received;
  };
  return Promise.all(Array.from({ length: 30 }, read));
}

export const zoneTrials: Trials = {
  async 'six-machines-zones'(site) {
    const fleet = new Fleet(site);
    site.defer(() => process.exitCode && console.log(fleet.logs()));
    await form(fleet);
    const servers = fleet.members.map(({ host }) => ({ host, port: 1883 }));
    // A busy home refuses connects, and by default MQTT.js gives up after a refusal.
    const options = { servers, connectTimeout: 3_000, keepalive: 5, reconnectOnConnackError: true };
    const ledgers = await readers(options);
    for (const zone of ['north', 'south', 'west']) {
      await statusSays(fleet, /^0 .*survives the loss of any one zone/s);
      const isLost = ({ name }: Machine): boolean => name.startsWith(zone);
      const survivor = fleet.members.find(one => !isLost(one))!;
      const load = new NumberedLoad(survivor.host, name => `${name}-${zone}`, options);
      for (const ledger of ledgers) ledger.clear();
      await load.start();
      for (const machine of fleet.members.filter(isLost)) machine.plug(false);
      const served = until('the other zones serve all homes', async () => {
        const { homes } = await survivor.status();
        return homes!.every(({ state, node }) => state === 'serving' && !node!.startsWith(zone));
      });
      await within(40, `all homes served without zone ${zone}`, served);
      await load.flows();
      await load.stop();
      equal(await load.readQueue(), load.sent);
      await until('the readers have the end marker', () => ledgers.every(one => one.has(-1)));
      for (const ledger of ledgers) deepEqual(ledger, new Set([...load.acknowledged, -1]));
      console.log(`all ${load.sent} acknowledged messages reached ${ledgers.length + 2} sessions`);
      for (const machine of fleet.members.filter(isLost)) machine.plug(true);
    }
    await fleet.healthy();
  },
};
