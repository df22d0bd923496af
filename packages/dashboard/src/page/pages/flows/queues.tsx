/** The list of work queues, and the page of one queue with its jobs and dead letters. */
import { useSignal } from '@preact/signals';
import { queuesApi } from '../../api/queues.ts';
import { bytesOf, type DeadJob, type Job, type JobList, type Queue } from '../../api/streams.ts';
import { longPayload, shortPayload } from '../../format/payload.ts';
import { fullTime } from '../../format/times.ts';
import { count, counted, sentence } from '../../format/units.ts';
import { useResource } from '../../live/resource.ts';
import { ActionButton } from '../../parts/action-button.tsx';
import { Amount } from '../../parts/amount.tsx';
import { Facts } from '../../parts/facts.tsx';
import { Listed } from '../../parts/listed.tsx';
import { type SimpleColumn, SimpleTable } from '../../parts/simple-table.tsx';
import { linkTo } from '../../router.ts';
import { BacklogForm, BacklogLink, BacklogPage, oldestOf, sizeOf } from '../backlog-parts.tsx';

const refreshMs = 2_000;
const lettersOfPage = 50;

const columns: readonly SimpleColumn<Queue>[] = [
  { title: 'Queue', cell: queue => <BacklogLink kind="queues" backlog={queue} /> },
  {
    title: 'Jobs',
    isNumber: true,
    cell: queue => <Amount value={queue.waitingMessages} format={count} />,
  },
  { title: 'Oldest', isNumber: true, isMinor: true, cell: oldestOf },
  { title: 'Workers', isNumber: true, cell: ({ workers }) => count(workers) },
  {
    title: 'Dead letters',
    isNumber: true,
    cell: queue => <Amount value={queue.deadLetters} format={count} />,
  },
];

export function Queues() {
  const list = useResource('queues', queuesApi.queues, refreshMs);
  return (
    <>
      <header class="head">
        <h1>Queues</h1>
      </header>
      <div class="beside">
        <section>
          <Listed
            list={list}
            none="No queues. A queue gives each message to one worker, and keeps it until a worker succeeds."
          >
            {items => (
              <SimpleTable
                label="Queues"
                columns={columns}
                rows={items}
                keyOf={({ name }) => name}
              />
            )}
          </Listed>
        </section>
        <BacklogForm kind="queues" backlog={null} />
      </div>
    </>
  );
}

export function QueuePage() {
  const list = useResource('queues', queuesApi.queues, refreshMs);
  return (
    <BacklogPage kind="queues" list={list}>
      {queue => (
        <>
          {queue.lacksWorkers && (
            <p class="caution">
              No worker is subscribed to <code>$queue/{queue.name}</code>. Start one, or{' '}
              <a href={linkTo('/refused')}>see whether it is refused</a>.
            </p>
          )}
          <Facts
            facts={[
              ['Unfinished jobs', count(queue.waitingMessages)],
              ['With a worker', count(queue.inflightMessages)],
              ['Oldest', oldestOf(queue)],
              ['Size', sizeOf(queue)],
              ['Workers', count(queue.workers)],
              ['Done', count(queue.counts.done)],
              ['Failed attempts', count(queue.counts.failed)],
              ['Dropped', count(queue.counts.dropped)],
              ['Subscribe to', `$queue/${queue.name}`],
            ]}
          />
          {queue.state === 'active' && (
            <p class="attribute">
              <ActionButton
                label="Delete all jobs"
                done="The jobs are deleted"
                isDisabled={queue.waitingMessages === 0}
                warning={`This deletes all waiting jobs, currently ${count(queue.waitingMessages)}.`}
                run={() => queuesApi.act(queue.name, 'purge').then(list.reload)}
              />
            </p>
          )}
          {queue.state === 'active' && <DeadLetters queue={queue} />}
          {queue.waitingMessages > 0 && <WaitingJobs name={queue.name} />}
        </>
      )}
    </BacklogPage>
  );
}

const jobColumns: readonly SimpleColumn<DeadJob | Job>[] = [
  { title: 'Job', cell: ({ offset }) => offset },
  { title: 'Time', isMinor: true, cell: ({ atMs }) => fullTime(atMs) },
  {
    title: 'Message',
    cell: job => (
      <>
        <details>
          <summary class="mono">
            {job.topic} <span class="quiet">{shortPayload(bytesOf(job)).slice(0, 60)}</span>
          </summary>
          <pre>{longPayload(bytesOf(job))}</pre>
        </details>
        <p class="words quiet small">{job.reason && sentence(job.reason)}</p>
      </>
    ),
  },
  { title: 'Attempts', isNumber: true, isMinor: true, cell: ({ attempts }) => count(attempts) },
];

function actionsColumn(
  name: string,
  list: JobList,
  reload: () => unknown,
): SimpleColumn<DeadJob | Job> {
  return {
    title: 'Actions',
    cell: job => (
      <div class="actions">
        <ActionButton
          isDisabled={'state' in job && job.state !== 'paused'}
          label="Retry"
          done={`Job ${job.offset} is tried again`}
          run={() => queuesApi.retryJob(name, list, job.offset).then(reload)}
        />
        <ActionButton
          label="Delete"
          done={`Job ${job.offset} is deleted`}
          warning={`This deletes job ${job.offset}.`}
          run={() => queuesApi.deleteJob(name, list, job.offset).then(reload)}
        />
      </div>
    ),
  };
}

const states = { ready: 'Waiting', sent: 'With a worker', paused: 'Paused' } as const;

function WaitingJobs({ name }: { readonly name: string }) {
  const cursor = useSignal('');
  const query = { limit: lettersOfPage, cursor: cursor.value || undefined };
  const list = useResource(
    `jobs ${cursor.value}`,
    signal => queuesApi.jobs(name, query, signal),
    refreshMs,
  );
  const turn = (to: string): void => {
    cursor.value = to;
  };
  const state: SimpleColumn<Job> = { title: 'State', cell: job => states[job.state] };
  const next = list.data?.next;
  return (
    <section>
      <div class="section-head">
        <h2>Unfinished jobs</h2>
      </div>
      <Listed list={list} none="No jobs are waiting here.">
        {items => (
          <SimpleTable
            label="Unfinished jobs"
            columns={[...jobColumns, state, actionsColumn(name, 'jobs', list.reload)]}
            rows={items}
            keyOf={({ offset }) => offset}
          />
        )}
      </Listed>
      <div class="actions attribute">
        {cursor.value !== '' && (
          <button type="button" onClick={() => turn('')}>
            First jobs
          </button>
        )}
        {next && (
          <button type="button" onClick={() => turn(next)}>
            Later jobs
          </button>
        )}
      </div>
    </section>
  );
}

function DeadLetters({ queue: { name, deadLetters } }: { readonly queue: Queue }) {
  const cursor = useSignal('');
  const query = { limit: lettersOfPage, cursor: cursor.value || undefined };
  const list = useResource(
    cursor.value,
    signal => queuesApi.deadJobs(name, query, signal),
    refreshMs,
  );
  const turn = (to: string): void => {
    if (to === cursor.value) void list.reload();
    cursor.value = to;
  };
  const next = list.data?.next;
  return (
    <section>
      <div class="section-head">
        <h2>{counted(deadLetters, 'dead letter')}</h2>
        {deadLetters > 0 && (
          <div class="actions">
            <ActionButton
              label="Retry all"
              done="The dead letters are jobs again"
              run={() => queuesApi.act(name, 'retry').then(() => turn(''))}
            />
            <ActionButton
              label="Delete all"
              done="The dead letters are deleted"
              warning={`This deletes ${counted(deadLetters, 'dead letter')}.`}
              run={() => queuesApi.deleteDeadJobs(name).then(() => turn(''))}
            />
          </div>
        )}
      </div>
      <Listed list={list} none="A job that has used up its attempts, or has expired, is kept here.">
        {items => (
          <SimpleTable
            label="Dead letters"
            columns={[...jobColumns, actionsColumn(name, 'dead-letters', list.reload)]}
            rows={items}
            keyOf={({ offset }) => offset}
          />
        )}
      </Listed>
      <div class="actions attribute">
        {cursor.value !== '' && (
          <button type="button" onClick={() => turn('')}>
            Newest
          </button>
        )}
        {next && (
          <button type="button" onClick={() => turn(next)}>
            Older
          </button>
        )}
      </div>
    </section>
  );
}
