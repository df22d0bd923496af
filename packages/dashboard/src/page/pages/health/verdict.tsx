/** The overview's answer to "Is all well?", with the problems of the last day. */
import { systemClock } from '@godwit/runtime';
import type { Session, Status } from '../../api/answers.ts';
import { api } from '../../api/api.ts';
import {
  areAllEmpty,
  isOpen,
  isUnsteady,
  recentAlarms,
  recentMs,
  withoutRepeats,
} from '../../format/comfort.ts';
import { counted } from '../../format/units.ts';
import { alarms } from '../../live/alarms.ts';
import { useResource } from '../../live/resource.ts';
import { updates } from '../../live/updates.ts';
import { wholeItems } from '../../parts/listed.tsx';
import { alarmProblems, useShownAlarms } from '../../parts/problems/alarms.tsx';
import { FixLink, type Problem, ProblemLines } from '../../parts/problems/problem-lines.tsx';
import { linkTo } from '../../router.ts';
import { causeProblems, useCauses } from '../clients/causes.tsx';
import { endedProblem, lostProblem, useAlarmHistory } from './problems.tsx';

const earlierMax = 5;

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

function behindProblem({ clientId, queuedMessages }: Session): Problem {
  return {
    key: 'behind',
    tone: 'warning',
    title: `"${clientId}" is connected, but has ${counted(queuedMessages, 'waiting message')}`,
    cure: <FixLink label="Open the client" path="/client" query={{ id: clientId }} />,
    details: (
      <p>
        If that lasts, its handler hangs or is too slow.{' '}
        <a href={linkTo('/slow')}>See who else falls behind</a>
      </p>
    ),
  };
}

export function Verdict({ status }: { readonly status: Status | undefined }) {
  const nowMs = systemClock.wallMs();
  const record = useCauses({ withinSeconds: recentMs / 1000 });
  const history = useAlarmHistory();
  const behind = useLongestQueue();
  const causes = record.data?.items.filter(({ isSolved }) => !isSolved) ?? [];
  const lost = record.data?.lost;
  const startedAtMs = status ? nowMs - 1000 * status.uptimeSeconds : 0;
  const { open = [], earlier = [] } = Object.groupBy(
    [
      ...alarmProblems(
        withoutRepeats(
          useShownAlarms(),
          causes.filter(one => isOpen(one, nowMs)),
        ),
      ),
      ...recentAlarms(history.data?.items ?? [], nowMs, startedAtMs).map(endedProblem),
      ...causeProblems(causes, record.reload),
      ...(lost && isUnsteady(lost) ? [lostProblem(lost)] : []),
      ...(behind ?? []).map(behindProblem),
    ],
    ({ tone }) => (tone === 'past' ? 'earlier' : 'open'),
  );
  const isKnown = status && updates.isLive.value && wholeItems(record);
  const raised = wholeItems(history)?.filter(({ state }) => state === 'raised');
  // The alarms come first in the list, so it waits for them.
  if (alarms.value === undefined) return null;
  return (
    <>
      <section class="open-problems">
        {open.length > 0 && <h2>{counted(open.length, 'open problem')}</h2>}
        {isKnown && areAllEmpty(alarms.value, open) && (
          <p class="all-well">
            {areAllEmpty(raised, earlier, behind)
              ? 'All is well: there are no alarms.'
              : 'There are no alarms now.'}
          </p>
        )}
        <ProblemLines label="Open problems" problems={open} />
      </section>
      {earlier.length > 0 && (
        <section class="earlier-problems">
          <div class="section-head">
            <h2>In the last 24 hours</h2>
            <a href={linkTo('/problems')}>
              {earlier.length > earlierMax ? `See all ${earlier.length}` : 'See the whole record'}
            </a>
          </div>
          <ProblemLines label="Earlier problems" problems={earlier.slice(0, earlierMax)} />
        </section>
      )}
    </>
  );
}
