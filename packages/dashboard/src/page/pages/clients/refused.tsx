/** Refused clients and dropped messages, with the reason and what to change. */

import type { ApiQuery } from '@godwit/admin/internal';
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { api } from '../../api/api.ts';
import { useResource } from '../../live/resource.ts';
import { Choice } from '../../parts/choice.tsx';
import { Listed } from '../../parts/listed.tsx';
import { linkTo, place } from '../../router.ts';
import { RefusalList } from './refusal-list.tsx';

type Query = ApiQuery<'get /refused'>;

const kinds = [
  ['', 'All'],
  ['connect', 'Connect'],
  ['disconnect', 'Disconnect'],
  ['publish', 'Publish'],
  ['subscribe', 'Subscribe'],
  ['drop', 'Drop'],
] as const;

const refreshMs = 3_000;

export function useRefusals(query: Query) {
  return useResource(JSON.stringify(query), signal => api.refused(query, signal), refreshMs);
}

export function Refused() {
  const kind = useSignal<(typeof kinds)[number][0]>('');
  const asked = place.value.query.get('search') ?? '';
  const search = useSignal(asked);
  useEffect(() => {
    search.value = asked;
  }, [asked]);
  const list = useRefusals({
    limit: 200,
    kind: kind.value || undefined,
    find: search.value || undefined,
  });
  return (
    <>
      <header class="head">
        <h1>Refused</h1>
        <input
          type="search"
          aria-label="Search refusals"
          placeholder="Search"
          value={search.value}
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
      <Listed
        list={list}
        none={
          <>
            No refusals found. <a href={linkTo('/problems')}>Lost connections and earlier alarms</a>{' '}
            have their own list.
          </>
        }
      >
        {items => <RefusalList rows={items} onAllowed={list.reload} />}
      </Listed>
    </>
  );
}

/** The newest refusals, forced disconnects and missed messages of a client or topic; nothing if there are none. */
export function RefusalsOf({ title, about }: { readonly title: string; readonly about: Query }) {
  const { data, reload } = useRefusals({ ...about, limit: 10 });
  const rows = data?.items ?? [];
  if (rows.length === 0) return null;
  return (
    <section class="latest-refusals">
      <h2>{title}</h2>
      <RefusalList rows={rows} onAllowed={reload} />
    </section>
  );
}
