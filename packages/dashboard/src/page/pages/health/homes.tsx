/** The load of each home, if there are several. */

import type { HomeAnswer } from '@godwit/admin';
import type { ApiItem } from '@godwit/admin/internal';
import type { ComponentChildren } from 'preact';
import { call } from '../../api/request.ts';
import { count, latency } from '../../format/units.ts';
import { useResource } from '../../live/resource.ts';
import { type SimpleColumn, SimpleTable } from '../../parts/simple-table.tsx';

/** A home that is not up has only `home` and `isUp`. */
type Home = ApiItem<'get /homes'>;

const refreshMs = 2_000;

function figure(
  title: string,
  read: (home: HomeAnswer) => number,
  isMinor = true,
  format = count,
): SimpleColumn<Home> {
  return {
    title,
    isMinor,
    isNumber: true,
    cell: home => (home.isUp ? format(read(home as HomeAnswer)) : '–'),
  };
}

const columns: readonly SimpleColumn<Home>[] = [
  { title: 'Home', cell: ({ home }) => home },
  {
    title: 'Runs on',
    cell: ({ isUp, node }) => (isUp ? (node ?? 'thread') : <b class="refused">no answer</b>),
  },
  figure('Shares', ({ shares }) => shares),
  figure('Connections', ({ sample }) => sample.now.connectionsOpen, false),
  figure('Sessions', ({ sample }) => sample.now.sessions),
  figure('In/s', ({ sample }) => sample.perSecond.messagesReceived, false),
  figure('Out/s', ({ sample }) => sample.perSecond.messagesSent),
  figure('Queued for peers', ({ peerBacklog }) => peerBacklog),
  figure('Event loop, 99 %', ({ sample }) => sample.loopDelayMs?.p99 ?? 0, true, latency),
];

/** Shows `children` instead if there is only one home. */
export function Homes({ children }: { readonly children?: ComponentChildren }) {
  const { data } = useResource('homes', signal => call('get /homes', { signal }), refreshMs);
  if (!data?.items.length) return <>{data && children}</>;
  return (
    <section>
      <h2>Homes</h2>
      <SimpleTable label="Homes" rows={data.items} keyOf={({ home }) => home} columns={columns} />
    </section>
  );
}
