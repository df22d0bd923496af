/** The page of one tenant: its state, problems, clients and limits. */
import type { ApiItem } from '@godwit/admin/internal';
import type { Session } from '../../api/answers.ts';
import { api } from '../../api/api.ts';
import { call } from '../../api/request.ts';
import { bytes, count, counted } from '../../format/units.ts';
import { useResource } from '../../live/resource.ts';
import { type Fact, Facts } from '../../parts/facts.tsx';
import { Listed } from '../../parts/listed.tsx';
import { FixLink } from '../../parts/problems/problem-lines.tsx';
import { type SimpleColumn, SimpleTable } from '../../parts/simple-table.tsx';
import { Empty, Failed, Loading } from '../../parts/states.tsx';
import { linkTo, place } from '../../router.ts';
import { mayRead, ownTenant } from '../../session.ts';
import { clientKey, clientLink } from '../clients/client-name.tsx';
import { clientColumns } from '../clients/clients.tsx';
import { Verdict } from './verdict.tsx';

type Tenant = ApiItem<'get /tenants'>;

const refreshMs = 5000;
const clientsShown = 10;
const columns: readonly SimpleColumn<Session>[] = [
  { title: 'Client', cell: one => <a href={clientLink(one)}>{one.clientId}</a> },
  ...clientColumns.slice(1),
];

export function TenantPage() {
  const mountPoint = ownTenant.value ?? place.value.query.get('name') ?? '';
  const { data, error, reload } = useResource(
    mountPoint,
    signal => call('get /tenants', { query: { mountPoint }, signal }),
    refreshMs,
  );
  const tenant = data?.items.at(0);
  return (
    <>
      {mayRead.value && (
        <p class="trail">
          <a href={linkTo('/tenants')}>Tenants</a>
        </p>
      )}
      <header class="head">
        <h1>{mountPoint}</h1>
        <div class="actions">
          <FixLink label="Traffic" path="/traffic" query={{ tenant: mountPoint }} />
          <FixLink label="Connect a device" path="/connect" query={{ tenant: mountPoint }} />
        </div>
      </header>
      {error !== undefined && <Failed why={error} retry={reload} />}
      {data === undefined && error === undefined && <Loading />}
      {data && !tenant && (
        <Empty title="No client has used this mount point since the broker started" />
      )}
      {tenant && <Facts facts={stateOf(tenant)} />}
      <Verdict key={mountPoint} mountPoint={mountPoint} />
      {tenant && <Clients {...tenant} />}
      {tenant && <Limits {...tenant} />}
    </>
  );
}

function stateOf(one: Tenant): Fact[] {
  return [
    ['Online', counted(one.connections, 'client')],
    ['Offline, with a session', counted(one.sessions - one.connections, 'client')],
    ['Messages in', `${count(one.messagesIn)} (${bytes(one.bytesIn)})`],
    ['Messages out', `${count(one.messagesOut)} (${bytes(one.bytesOut)})`],
    ['Retained', `${counted(one.retainedMessages, 'message')} (${bytes(one.retainedBytes)})`],
    ['In queues', bytes(one.queuedBytes)],
    ['Refusals', count(one.refusals)],
    ['Times throttled', count(one.pauses)],
  ];
}

function Clients({ mountPoint, sessions }: Tenant) {
  const query = {
    mountPoint,
    sort: 'queuedMessages',
    descending: true,
    limit: clientsShown,
  } as const;
  const list = useResource(mountPoint, signal => api.clients(query, signal), refreshMs);
  return (
    <section>
      <div class="section-head">
        <h2>Clients</h2>
        <a href={linkTo('/clients', { tenant: mountPoint })}>See all {count(sessions)}</a>
      </div>
      <Listed list={list} none="No client has a session.">
        {rows => <SimpleTable label="Clients" rows={rows} keyOf={clientKey} columns={columns} />}
      </Listed>
    </section>
  );
}

function Limits({ mountPoint, limits }: Tenant) {
  const facts = Object.entries(limits).map(
    ([name, max]): Fact => [name, (/Bytes/.test(name) ? bytes : count)(max)],
  );
  return (
    <section>
      <div class="section-head">
        <h2>Limits</h2>
        {mayRead.value && (
          <a href={linkTo('/client-limits', { kind: 'mountPoint', value: mountPoint })}>
            Change the limits
          </a>
        )}
      </div>
      {facts.length === 0 ? (
        <p class="quiet">The tenant has no limits of its own.</p>
      ) : (
        <Facts facts={facts} />
      )}
    </section>
  );
}
