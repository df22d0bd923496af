/** Earlier alarms, unclean starts and lost connections, from the broker's record of events. */
import { alarmCourse, lostAdvice, lostConnections, lostText } from '@godwit/admin/internal';
import type { ClientDepartures } from '@godwit/broker/internal';
import { systemClock } from '@godwit/runtime';
import type { RecordedAlarm } from '../../api/answers.ts';
import { api } from '../../api/api.ts';
import { shortTime } from '../../format/times.ts';
import { sentence } from '../../format/units.ts';
import { useResource } from '../../live/resource.ts';
import { Listed } from '../../parts/listed.tsx';
import { linkTo } from '../../router.ts';
import { RefusalsOf } from '../clients/refused.tsx';

const refreshMs = 5_000;
const limit = 100;

const timeText = (atMs: number): string => shortTime(atMs, systemClock.wallMs());

export function useProblems() {
  const past = useResource('history', signal => api.alarmHistory({ limit }, signal), refreshMs);
  const lost = useResource(
    'lost',
    async signal => {
      const page = await api.departures({ lost: true, limit }, signal);
      // A home of an older version also lists the clients that have lost no connection.
      return { ...page, items: page.items.filter(one => lostConnections(one).length > 0) };
    },
    refreshMs,
  );
  return { past, lost };
}

export function Problems() {
  const { past, lost } = useProblems();
  const status = useResource('status', api.status).data;
  return (
    <>
      <header class="head">
        <h1>Problems</h1>
      </header>
      {status?.storage === null && (
        <p class="caution">
          This broker has no data directory, so it knows nothing from before its start.
        </p>
      )}
      <section>
        <h2>Alarms and unclean starts</h2>
        <Listed list={past} none="No alarm is recorded.">
          {items => <ProblemList alarms={items} />}
        </Listed>
      </section>
      <section>
        <h2>Lost connections</h2>
        <Listed
          list={lost}
          none="No broken connection is recorded. A device that goes silent is listed among the disconnects."
        >
          {items => <ProblemList clients={items} />}
        </Listed>
      </section>
      <RefusalsOf title="Latest refusals, disconnects and drops" about={{}} />
      <p>
        <a href={linkTo('/refused')}>Search all refusals</a>
      </p>
    </>
  );
}

interface ListProps {
  readonly alarms?: readonly RecordedAlarm[];
  readonly clients?: readonly ClientDepartures[];
}

export function ProblemList({ alarms = [], clients = [] }: ListProps) {
  return (
    <ul class="refusals">
      {alarms.map(alarm => (
        <li key={`${alarm.firstAtMs} ${alarm.message}`}>
          <div>
            <p>{sentence(alarm.message)}</p>
            {alarm.nextStep && <p class="quiet small">Next step: {alarm.nextStep}.</p>}
            <p class="quiet small">
              {[timeText(alarm.lastAtMs), ...alarmCourse(alarm, timeText)].join(' · ')}
            </p>
          </div>
        </li>
      ))}
      {clients.map(client => {
        const [{ atMs, remoteAddress }] = lostConnections(client);
        return (
          <li key={`${atMs} ${client.clientId}`}>
            <div>
              <p>
                <b>
                  <a href={linkTo('/client', { id: client.clientId })}>{client.clientId}</a>
                </b>{' '}
                {lostText(client)}.
              </p>
              <p class="quiet small">{lostAdvice}</p>
              <p class="quiet small">
                {timeText(atMs)} · from {remoteAddress}
              </p>
            </div>
          </li>
        );
      })}
    </ul>
  );
}
