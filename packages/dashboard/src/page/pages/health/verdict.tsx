/** The overview's answer to "Is all well?", with the problems of the last day. */
import { systemClock } from '@godwit/runtime';
import type { Status } from '../../api/answers.ts';
import { api } from '../../api/api.ts';
import { areAllEmpty, openRefusals, recentAlarms, unsteadyClients } from '../../format/comfort.ts';
import { counted } from '../../format/units.ts';
import { alarms } from '../../live/alarms.ts';
import { useResource } from '../../live/resource.ts';
import { updates } from '../../live/updates.ts';
import { wholeItems } from '../../parts/listed.tsx';
import { linkTo } from '../../router.ts';
import { RefusalList } from '../clients/refusal-list.tsx';
import { useRefusals } from '../clients/refused.tsx';
import { ProblemList, useProblems } from './problems.tsx';

const rowsMax = 3;

/** The connected client for which the most messages wait, as a list of at most one. */
function useLongestQueue() {
  // The search visits every session, so a large broker rests longer.
  const isLarge = (updates.latest.value?.now.sessions ?? 0) > 50_000;
  const query = { connected: true, sort: 'queuedMessages', descending: true, limit: 1 } as const;
  const list = useResource(
    `${isLarge}`,
    signal => api.clients(query, signal),
    isLarge ? 30_000 : 5000,
  );
  return wholeItems(list)?.filter(({ queuedMessages }) => queuedMessages > 0);
}

export function Verdict({ status }: { readonly status: Status | undefined }) {
  const nowMs = systemClock.wallMs();
  const refusals = useRefusals({ limit: 20 });
  const { past, lost } = useProblems();
  const behind = useLongestQueue();
  const rows = refusals.data?.items ?? [];
  const startedAtMs = status ? nowMs - 1000 * status.uptimeSeconds : 0;
  const ended = recentAlarms(past.data?.items ?? [], nowMs, startedAtMs);
  const unsteady = unsteadyClients(lost.data?.items ?? [], nowMs);
  const isKnown = status && updates.isLive.value && wholeItems(refusals) && wholeItems(lost);
  const raised = wholeItems(past)?.filter(({ state }) => state === 'raised');
  const isWell = areAllEmpty(raised, ended, unsteady, behind, openRefusals(rows, nowMs));
  return (
    <>
      {isKnown &&
        areAllEmpty(alarms.value) &&
        (isWell ? (
          <p class="all-well">All is well: there are no alarms.</p>
        ) : (
          <p class="attribute quiet">There are no alarms now.</p>
        ))}
      {behind?.map(({ clientId, queuedMessages }) => (
        <p key={clientId} class="attribute caution words">
          {clientId} is connected, but has {counted(queuedMessages, 'waiting message')}.{' '}
          <a href={linkTo('/slow')}>See who falls behind</a>
        </p>
      ))}
      {!areAllEmpty(ended, unsteady) && (
        <section class="latest-refusals">
          <div class="section-head">
            <h2>In the last 24 hours</h2>
            <a href={linkTo('/problems')}>See the whole record</a>
          </div>
          <ProblemList alarms={ended.slice(0, rowsMax)} clients={unsteady.slice(0, rowsMax)} />
        </section>
      )}
      {rows.length > 0 && (
        <section class="latest-refusals">
          <div class="section-head">
            <h2>Latest refusals</h2>
            <a href={linkTo('/refused')}>Show all</a>
          </div>
          <RefusalList rows={rows.slice(0, rowsMax)} onAllowed={refusals.reload} />
        </section>
      )}
    </>
  );
}
