/** The activity page: connects, disconnects and subscriptions as they happen. */
import { useSignal } from '@preact/signals';
import { streamUrl } from '../../api/request.ts';
import { clockTime } from '../../format/times.ts';
import { useStream } from '../../live/stream.ts';
import { SimpleTable } from '../../parts/simple-table.tsx';
import { ClientName } from './client-name.tsx';

const eventsShown = 100;

interface ClientEvent {
  readonly number: number;
  readonly event: string;
  readonly time: string;
  readonly clientId: string;
  readonly mountPoint?: string;
  readonly filter?: string;
}

const eventNames = ['connected', 'disconnected', 'subscribed', 'unsubscribed'];

export function Activity() {
  const events = useSignal<readonly ClientEvent[]>([]);
  const isDown = useStream(streamUrl('get /events'), eventNames, (data, event) => {
    const number = (events.value[0]?.number ?? 0) + 1;
    const one = { ...data, number, event } as unknown as ClientEvent;
    events.value = [one, ...events.value].slice(0, eventsShown);
  });
  return (
    <>
      <header class="head">
        <h1>Activity</h1>
      </header>
      {isDown && <p class="caution">Events are being missed. The page keeps trying to get them.</p>}
      {events.value.length === 0 ? (
        <p class="quiet">New connections and subscriptions appear here.</p>
      ) : (
        <SimpleTable
          label="What clients did, the newest first"
          rows={events.value}
          keyOf={({ number }) => number}
          columns={[
            { title: 'Time', cell: ({ time }) => clockTime(Date.parse(time)) },
            {
              title: 'Client',
              cell: one => <ClientName {...one} username={null} />,
            },
            {
              title: 'Event',
              cell: ({ event, filter }) => (
                <>
                  {event} {filter !== undefined && <code>{filter}</code>}
                </>
              ),
            },
          ]}
        />
      )}
    </>
  );
}
