/** Lists the members of a shared subscription and their backlogs. */
import type { Member } from '../../api/answers.ts';
import { api } from '../../api/api.ts';
import { count } from '../../format/units.ts';
import { Amount } from '../../parts/amount.tsx';
import { type Column, LongList } from '../../parts/long-list.tsx';
import { Empty } from '../../parts/states.tsx';
import { linkTo, place } from '../../router.ts';
import { ClientName, clientKey } from './client-name.tsx';

const columns: readonly Column<Member>[] = [
  {
    title: 'Client',
    cell: one => <ClientName {...one} username={null} isAway={!one.isConnected} />,
  },
  {
    title: 'State',
    cell: ({ isConnected, isReady }) => {
      if (isReady) return 'ready';
      return <span class="quiet">{isConnected ? 'busy' : 'offline'}</span>;
    },
  },
  {
    title: 'Waiting',
    isNumber: true,
    isMinor: true,
    cell: ({ queuedMessages }) => <Amount value={queuedMessages} format={count} />,
  },
  {
    title: 'In flight',
    isNumber: true,
    cell: ({ inflightMessages }) => <Amount value={inflightMessages} format={count} />,
  },
];

export function GroupPage() {
  const filter = place.value.query.get('filter') ?? '';
  return (
    <>
      <p class="trail">
        <a href={linkTo('/subscriptions')}>Subscriptions</a>
      </p>
      <header class="head">
        <h1>{filter}</h1>
      </header>
      <LongList
        label="Members"
        noun="member"
        list={filter}
        columns={columns}
        keyOf={clientKey}
        load={(offset, limit, signal, cursor) =>
          api.members({ filter, offset, limit, cursor }, signal)
        }
        empty={<Empty title="This group has no members" />}
      />
    </>
  );
}
