import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { type ZoneFacts, zoneNotes, zoneStatus } from './zone-status.ts';

/** One home that runs on a1. The first letter of a machine's name is its zone. */
const healthy = {
  machines: 'a1 a2 b1 b2 c1 c2',
  replicas: 'a1 b1 c1',
  standbys: 'b2',
  down: '',
  damaged: '',
};
const noQuorum = 'the logs of home 0 lose their quorum';
const noVotes = 'no log can be created or moved with 3 of 6 votes';
const unknown = 'the replicas of home 0 are not known';

for (const [changes, expected] of [
  [{}, ['', '', '']],
  [{ replicas: 'a1 b1 b2' }, ['', noQuorum, '']],
  [{ replicas: 'a1 b1' }, [noQuorum, noQuorum, '']],
  [{ damaged: 'a1 b1' }, ['', '', noQuorum]],
  [{ replicas: '' }, [unknown, unknown, unknown]],
  [{ standbys: 'a2' }, ['no node is ready to take over home 0', '', '']],
  [{ machines: 'a1 a2 a3 b1 b2 c1' }, [noVotes, '', '']],
  [{ down: 'c1' }, [`${noQuorum},${noVotes}`, `${noQuorum},${noVotes}`, '']],
] as const) {
  test(`the risks of each zone with ${JSON.stringify(changes)}`, () => {
    const { machines, replicas, standbys, down, damaged } = { ...healthy, ...changes };
    const names = machines.split(' ');
    for (const tie of ['name', 'host', 'list']) {
      const serverOf = (name: string): string => (tie === 'name' ? name : `server-${name}`);
      const health = replicas.split(' ').map(name => ({
        server: serverOf(name),
        id: name,
        state: damaged.includes(name) ? 'damaged' : 'current',
      }));
      const zones = zoneStatus({
        nodes: names.map(name => ({ name, link: `${name}:1884`, zone: name[0] })),
        servers: names.map(name => ({
          name: serverOf(name),
          id: name,
          url: `nats://${tie === 'host' ? name : 'elsewhere'}:4222`,
          error: name === down ? 'down' : null,
        })),
        homes: [
          {
            name: '0',
            node: 'a1',
            standbys: [standbys],
            logs: [{ replicas: replicas ? health : null }],
          },
        ],
        places: tie === 'list' ? names.map(name => ({ name, server: serverOf(name) })) : undefined,
      } as unknown as ZoneFacts);
      deepEqual(
        zones.map(({ risks }) => risks.join()),
        expected,
      );
      deepEqual(zones[1].nodes, ['b1', 'b2']);
    }
  });
}

test('a note names the nodes without a zone, but only if another node has one', () => {
  const named = { name: 'a', link: 'one:1', zone: 'north' };
  const unnamed = { name: 'b', link: 'Two:1', zone: 'two' };
  const down = { name: 'c', link: null, zone: null };
  deepEqual([zoneNotes([named, down]), zoneNotes([unnamed, down])], [[], []]);
  deepEqual(zoneNotes([named, unnamed, down]), [
    'a host without a named zone counts as a zone of its own, so set cluster.zone on b too',
  ]);
});
