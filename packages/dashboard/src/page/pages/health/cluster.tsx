/** The nodes and log servers of the cluster, and what the death of each would cause. */
import {
  type ClusterNode,
  type ClusterStatus,
  type LogServer,
  loadCluster,
} from '../../api/cluster.ts';
import { bytes, count } from '../../format/units.ts';
import { useResource } from '../../live/resource.ts';
import { AlarmList } from '../../parts/problems/alarms.tsx';
import { type SimpleColumn, SimpleTable } from '../../parts/simple-table.tsx';
import { Empty, Failed, Loading } from '../../parts/states.tsx';
import { Homes } from './homes.tsx';

const refreshMs = 2_000;
const none = '–';
const roles = {
  home: 'Home (active node)',
  door: 'Door (gateway node)',
  starting: 'Starting',
  down: 'Down',
};

/** The homes that a node runs, and those that it can take over. */
function Duties({ node, homes = [] }: Pick<ClusterStatus, 'homes'> & { readonly node: string }) {
  const standby = homes.filter(({ standbys }) => standbys.includes(node)).map(({ name }) => name);
  return (
    <div class="quiet">
      {homes
        .filter(home => home.node === node)
        .map(({ name, state, isLeaving }) => (
          <div key={name}>
            home {name}: {state}
            {isLeaving && ', leaving'}
          </div>
        ))}
      {standby.length > 0 && `standby for ${standby.join(', ')}`}
    </div>
  );
}

const nodeColumns = (homes: ClusterStatus['homes']): readonly SimpleColumn<ClusterNode>[] => [
  { title: 'Node', cell: ({ name }) => name },
  {
    title: 'Role',
    cell: ({ name, role }) => (
      <>
        {roles[role]}
        <Duties node={name} homes={homes} />
      </>
    ),
  },
  { title: 'Link', isMinor: true, cell: ({ link }) => link ?? none },
  { title: 'Version', isMinor: true, cell: ({ version }) => version ?? none },
  {
    title: 'Records behind',
    isMinor: true,
    isNumber: true,
    cell: ({ lagRecords, role }) =>
      lagRecords === null || (role === 'home' && !homes) ? none : count(lagRecords),
  },
  { title: 'If it dies', cell: ({ ifItDies }) => ifItDies ?? none },
];

const serverColumns: readonly SimpleColumn<LogServer>[] = [
  { title: 'Server', cell: ({ name, url }) => name || url },
  { title: 'State', cell: ({ state, isLeader }) => (isLeader ? `${state}, leader` : state) },
  { title: 'Address', isMinor: true, cell: ({ url }) => url },
  { title: 'Version', isMinor: true, cell: ({ version }) => version || none },
  {
    title: 'Free',
    isNumber: true,
    cell: ({ roomBytes }) => (roomBytes === null ? none : bytes(roomBytes)),
  },
  { title: 'If it dies', cell: ({ ifItDies }) => ifItDies ?? none },
];

const zoneColumns: readonly SimpleColumn<NonNullable<ClusterStatus['zones']>[number]>[] = [
  { title: 'Zone', cell: ({ name }) => name },
  { title: 'Nodes', cell: ({ nodes }) => nodes.join(', ') || none },
  { title: 'If it is lost', cell: ({ risks }) => risks.join('; ') || 'the cluster goes on' },
];

export function Cluster() {
  const { data, error, reload } = useResource('cluster', loadCluster, refreshMs);
  return (
    <>
      <header class="head">
        <h1>{data ? `Cluster ${data.name}` : 'Cluster'}</h1>
      </header>
      {error !== undefined && <Failed why={error} retry={reload} />}
      {error === undefined && data === undefined && <Loading />}
      {data === null && (
        <Homes>
          <Empty title="This broker runs alone">
            To see a cluster on your own machine, run <code>godwit cluster try</code>.
          </Empty>
        </Homes>
      )}
      {data && <Members {...data} />}
    </>
  );
}

function Members({
  nodes,
  servers,
  zones,
  problems,
  alarms,
  notes = [],
  homes,
  sharesToMove = 0,
}: ClusterStatus) {
  const list =
    alarms ?? problems.map(message => ({ name: 'cluster', severity: 'warning', message }) as const);
  return (
    <>
      {list.length === 0 && (
        <p>No problems: the cluster survives the loss of any one node and any one log server.</p>
      )}
      <AlarmList value={list} label="Problems" />
      {notes.map(note => (
        <p key={note}>Note: {note}.</p>
      ))}
      {sharesToMove > 0 && <p>Shares still to move: {count(sharesToMove)}</p>}
      <Homes />
      <section>
        <h2>Nodes</h2>
        <SimpleTable
          label="Nodes"
          rows={nodes}
          keyOf={({ name }) => name}
          columns={nodeColumns(homes)}
        />
      </section>
      <section>
        <h2>Log servers</h2>
        <SimpleTable
          label="Log servers"
          rows={servers}
          keyOf={({ url }) => url}
          columns={serverColumns}
        />
      </section>
      {zones && (
        <section>
          <h2>Zones</h2>
          <SimpleTable
            label="Zones"
            rows={zones}
            keyOf={({ name }) => name}
            columns={zoneColumns}
          />
        </section>
      )}
    </>
  );
}
