/** Refused clients and dropped messages, with the reason and what to change. */
import { systemClock } from '@godwit/runtime';
import { useSignal } from '@preact/signals';
import { request } from '../../api/request.ts';
import { shortTime } from '../../format/times.ts';
import { count } from '../../format/units.ts';
import { useResource } from '../../live/resource.ts';
import { Choice } from '../../parts/choice.tsx';
import { Listed } from '../../parts/listed.tsx';
import { SimpleTable } from '../../parts/simple-table.tsx';
import { linkTo } from '../../router.ts';

const kinds = [
  ['', 'All'],
  ['connect', 'Connect'],
  ['disconnect', 'Cut'],
  ['publish', 'Publish'],
  ['subscribe', 'Subscribe'],
  ['drop', 'Drop'],
] as const;

interface Refusal
  extends Readonly<Record<'kind' | 'cause' | 'reason' | 'advice' | 'detail', string>> {
  readonly clientId: string;
  readonly username: string | null;
  readonly address: string;
  readonly topic: string;
  readonly home?: number;
  readonly count: number;
  readonly lastAtMs: number;
}

const refreshMs = 3_000;

function useRefusals(limit: number, kind = '', search = '') {
  const query = { limit, kind: kind || undefined, search: search || undefined };
  return useResource(
    JSON.stringify(query),
    signal => request<{ items: readonly Refusal[] }>('GET', '/refused', { query, signal }),
    refreshMs,
  );
}

export function Refused() {
  const kind = useSignal<string>('');
  const search = useSignal('');
  const list = useRefusals(200, kind.value, search.value);
  return (
    <>
      <header class="head">
        <h1>Refused</h1>
        <input
          type="search"
          aria-label="Search refusals"
          placeholder="Search"
          onInput={event => {
            search.value = event.currentTarget.value;
          }}
        />
        <Choice
          label="Kind"
          options={kinds}
          value={kind.value}
          onChoice={value => {
            kind.value = value;
          }}
        />
      </header>
      <Listed list={list} none="No refusals found.">
        {items => <Table rows={items} />}
      </Listed>
    </>
  );
}

/** The newest refusals for the overview; nothing if there are none. */
export function LatestRefusals() {
  const rows = useRefusals(3).data?.items ?? [];
  if (rows.length === 0) return null;
  return (
    <section style={{ marginBottom: '2rem' }}>
      <div class="section-head">
        <h2>Latest refusals</h2>
        <a href={linkTo('/refused')}>Show all</a>
      </div>
      <Table rows={rows} />
    </section>
  );
}

function Table({ rows }: { readonly rows: readonly Refusal[] }) {
  return (
    <SimpleTable
      label="Refusals"
      rows={rows}
      keyOf={row =>
        [row.kind, row.cause, row.clientId, row.username, row.address, row.topic, row.home].join()
      }
      columns={[
        {
          title: 'Last',
          isMinor: true,
          cell: row => shortTime(row.lastAtMs, systemClock.wallMs()),
        },
        {
          title: 'Client',
          cell: row => (
            <>
              <code>{row.clientId || 'unknown'}</code>
              <div class="quiet">{[row.username, row.address].filter(Boolean).join(' · ')}</div>
            </>
          ),
        },
        {
          title: 'Reason',
          cell: row => (
            <>
              <b>{kinds.find(([kind]) => kind === row.kind)?.[1]}:</b> {row.reason}{' '}
              <span class="mono">{[row.topic, row.detail].filter(Boolean).join(': ')}</span>
              <div class="quiet">{row.advice}</div>
            </>
          ),
        },
        { title: 'Times', isNumber: true, isMinor: true, cell: row => count(row.count) },
      ]}
    />
  );
}
