/** The list of streams, and the page of one stream with its latest messages. */
import { bytesOf, type StoredMessage, type Stream, streamsApi } from '../../api/streams.ts';
import { shortPayload } from '../../format/payload.ts';
import { fullTime } from '../../format/times.ts';
import { count, counted, duration } from '../../format/units.ts';
import { useResource } from '../../live/resource.ts';
import { useSettled } from '../../live/settled.ts';
import { Facts } from '../../parts/facts.tsx';
import { Listed } from '../../parts/listed.tsx';
import { SearchField } from '../../parts/search-field.tsx';
import { type SimpleColumn, SimpleTable } from '../../parts/simple-table.tsx';
import { linkTo, place } from '../../router.ts';
import { BacklogForm, BacklogLink, BacklogPage, oldestOf, sizeOf } from '../backlog-parts.tsx';

const refreshMs = 2_000;
const messagesShown = 20;

const columns: readonly SimpleColumn<Stream>[] = [
  { title: 'Stream', cell: stream => <BacklogLink kind="streams" backlog={stream} /> },
  { title: 'Messages', isNumber: true, cell: ({ messages }) => count(messages) },
  { title: 'Oldest', isNumber: true, cell: oldestOf },
  { title: 'Size', isNumber: true, isMinor: true, cell: sizeOf },
  { title: 'Readers', isNumber: true, isMinor: true, cell: ({ readers }) => count(readers) },
];

export function Streams() {
  const list = useResource('streams', signal => streamsApi.streams(signal), refreshMs);
  return (
    <>
      <header class="head">
        <h1>Streams</h1>
      </header>
      <div class="beside">
        <section>
          <Listed
            list={list}
            none="No streams. A stream keeps the messages of a filter, so that you can chart and replay them."
          >
            {items => (
              <SimpleTable
                label="Streams"
                columns={columns}
                rows={items}
                keyOf={({ name }) => name}
              />
            )}
          </Listed>
        </section>
        <BacklogForm kind="streams" backlog={null} />
      </div>
    </>
  );
}

export function StreamPage() {
  const list = useResource('streams', signal => streamsApi.streams(signal), refreshMs);
  return (
    <BacklogPage kind="streams" list={list}>
      {stream => (
        <>
          <Facts
            facts={[
              ['Messages', count(stream.messages)],
              ['Oldest', oldestOf(stream)],
              ['Size', sizeOf(stream)],
              [
                'Kept',
                stream.deletesEarly
                  ? `only ${duration(stream.deletesEarly.keptSeconds)} of ${duration(stream.keepSeconds!)}`
                  : stream.keepSeconds
                    ? `for ${duration(stream.keepSeconds)}`
                    : 'until it is full',
              ],
              ['Readers', count(stream.readers)],
              ['Readers behind by', counted(stream.lagMessages, 'message')],
              ['Subscribe to', `$stream/${stream.name}`],
            ]}
          />
          {stream.state === 'active' && <Latest name={stream.name} filter={stream.filter} />}
        </>
      )}
    </BacklogPage>
  );
}

const messageColumns: readonly SimpleColumn<StoredMessage>[] = [
  { title: 'Time', isMinor: true, cell: ({ atMs }) => fullTime(atMs) },
  { title: 'Topic', cell: ({ topic }) => <a href={linkTo('/topics', { name: topic })}>{topic}</a> },
  { title: 'Payload', cell: message => <span class="mono">{shortPayload(bytesOf(message))}</span> },
];

/** The filters for a search. A single name, such as a device's, is tried in place of each `+` of the stream's filter. */
function searchFilters(search: string, kept: string): string[] {
  if (/[/+#]/.test(search)) return [search];
  const levels = kept.split('/');
  return [
    search,
    ...levels.flatMap((level, at) => (level === '+' ? levels.with(at, search).join('/') : [])),
  ];
}

function Latest({ name, filter: kept }: Pick<Stream, 'name' | 'filter'>) {
  const search = useSettled(place.value.query.get('search') ?? '');
  const list = useResource(
    `${name} ${search}`,
    async signal => {
      const read = (filter?: string) =>
        streamsApi.messages(name, { filter, order: 'newest' }, messagesShown, signal);
      if (search === '') return { items: await read() };
      const found = (await Promise.all(searchFilters(search, kept ?? '').map(read))).flat();
      const distinct = new Map(found.map(one => [one.offset, one]));
      return {
        items: [...distinct.values()].sort((a, b) => b.offset - a.offset).slice(0, messagesShown),
      };
    },
    // A search may read the whole stream, so it is not repeated.
    search === '' ? refreshMs : 0,
  );
  return (
    <section>
      <h2>Latest messages</h2>
      <search class="filters">
        <SearchField
          label={
            kept?.includes('+')
              ? 'Topic, topic filter, or a name in place of a +'
              : 'Topic or topic filter'
          }
          placeholder={kept ?? ''}
        />
      </search>
      <Listed
        list={list}
        none={
          search === ''
            ? 'The stream has no messages yet.'
            : 'The stream has no message with such a topic.'
        }
      >
        {items => (
          <SimpleTable
            label="Latest messages"
            columns={messageColumns}
            rows={items}
            keyOf={({ offset }) => offset}
          />
        )}
      </Listed>
    </section>
  );
}
