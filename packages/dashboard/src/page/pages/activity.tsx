/** The activity page: recent connects and disconnects, and the audit log. */
import { systemClock } from '@godwit/runtime';
import { useSignal } from '@preact/signals';
import type { AuditEntry } from '../api/answers.ts';
import { api } from '../api/api.ts';
import { apiUrl } from '../api/request.ts';
import { clockTime, shortTime } from '../format/times.ts';
import { useResource } from '../live/resource.ts';
import { useStream } from '../live/stream.ts';
import { Listed } from '../parts/listed.tsx';
import { SimpleTable } from '../parts/simple-table.tsx';
import { linkTo } from '../router.ts';

const refreshMs = 5_000;
const entriesMax = 200;
const eventsShown = 30;

export function Activity() {
  const changes = useResource(
    'audit',
    signal => api.audit({ limit: entriesMax }, signal),
    refreshMs,
  );
  return (
    <>
      <header class="head">
        <h1>Activity</h1>
      </header>
      <Events />
      <section>
        <h2>Audit log</h2>
        <Listed list={changes} none="Nobody has changed anything through the admin listener.">
          {items => (
            <SimpleTable
              label="Changes, the newest first"
              rows={items}
              keyOf={({ time, path }) => `${time} ${path}`}
              columns={[
                {
                  title: 'Time',
                  cell: ({ time }) => shortTime(Date.parse(time), systemClock.wallMs()),
                },
                { title: 'Who', cell: ({ who }) => who },
                {
                  title: 'What',
                  cell: entry => (
                    <>
                      <code>{whatOf(entry)}</code>
                      {entry.status >= 400 && <b class="refused"> refused, {entry.status}</b>}
                    </>
                  ),
                },
              ]}
            />
          )}
        </Listed>
      </section>
    </>
  );
}

function whatOf({ method, path, details }: AuditEntry): string {
  const about = Object.entries(details).map(([name, value]) => `${name}=${String(value)}`);
  const [, , , ...place] = path.split('/').map(decodeURIComponent);
  return [method.toLowerCase(), place.join('/'), ...about].join(' ');
}

interface ClientEvent {
  readonly number: number;
  readonly event: string;
  readonly time: string;
  readonly clientId: string;
  readonly filter?: string;
}

const eventNames = ['connected', 'disconnected', 'subscribed', 'unsubscribed'];

function Events() {
  const events = useSignal<readonly ClientEvent[]>([]);
  const isOver = useSignal(false);
  useStream(
    apiUrl('/events'),
    eventNames,
    (data, event) => {
      const number = (events.value[0]?.number ?? 0) + 1;
      const one = { ...data, number, event } as unknown as ClientEvent;
      events.value = [one, ...events.value].slice(0, eventsShown);
    },
    () => {
      isOver.value = true;
    },
  );
  return (
    <section>
      <h2>Clients</h2>
      {events.value.length === 0 ? (
        <p class="quiet">
          {isOver.value
            ? 'The event stream has ended. Reload the page to continue.'
            : 'New connections and subscriptions appear here.'}
        </p>
      ) : (
        <SimpleTable
          label="What clients did, the newest first"
          rows={events.value}
          keyOf={({ number }) => number}
          columns={[
            { title: 'Time', cell: ({ time }) => clockTime(Date.parse(time)) },
            {
              title: 'Client',
              cell: ({ clientId }) => <a href={linkTo('/client', { id: clientId })}>{clientId}</a>,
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
    </section>
  );
}
