/** The list of all flows, with their rate, backlog and current error. */
import { type Flow, flowsApi } from '../../api/flows.ts';
import { count, duration, rate } from '../../format/units.ts';
import { useResource } from '../../live/resource.ts';
import { ActionButton } from '../../parts/action-button.tsx';
import { Amount } from '../../parts/amount.tsx';
import { type SimpleColumn, SimpleTable } from '../../parts/simple-table.tsx';
import { Empty, Failed, Loading } from '../../parts/states.tsx';
import { linkTo } from '../../router.ts';
import { mayWrite } from '../../session.ts';
import './flows.css';

export const usedOf = (flow: Flow): string => `${Math.round(100 - flow.room * 100)}%`;

export const routeOf = ({ from, to }: Flow): string =>
  from && to ? `${from} → ${to}` : 'No longer in the configuration';

export const errorOf = ({ error, retryInSeconds }: Flow): string =>
  `${error}${retryInSeconds ? `; next try in ${duration(Math.ceil(retryInSeconds))}` : ''}`;

const columns: readonly SimpleColumn<Flow>[] = [
  {
    title: 'Flow',
    cell: flow => (
      <>
        <a href={linkTo('/flow', { name: flow.name })}>{flow.name}</a>
        <p class="flow-text quiet small">{routeOf(flow)}</p>
      </>
    ),
  },
  {
    title: 'State',
    cell: flow => (
      <>
        <span class={`flow-state ${flow.state}`}>{flow.state}</span>
        {flow.error && <p class="flow-text small">{errorOf(flow)}</p>}
      </>
    ),
  },
  {
    title: 'Per second',
    isNumber: true,
    isMinor: true,
    cell: flow => <Amount value={flow.perSecond} format={rate} />,
  },
  {
    title: 'Waiting',
    isNumber: true,
    cell: flow => <Amount value={flow.waitingMessages} format={count} />,
  },
  {
    title: 'Behind',
    isNumber: true,
    isMinor: true,
    cell: flow => <Amount value={flow.behindSeconds} format={duration} />,
  },
  { title: 'Space used', isNumber: true, isMinor: true, cell: usedOf },
  {
    title: 'Dead letters',
    isNumber: true,
    cell: flow => <Amount value={flow.deadLetters} format={count} />,
  },
];

export function Flows() {
  const { data, error, reload } = useResource('flows', flowsApi.list, 1000);
  return (
    <>
      <header class="head">
        <h1>Flows</h1>
        {mayWrite.value && (
          <div class="actions">
            <a class="button" href={linkTo('/flow-editor')}>
              New flow
            </a>
          </div>
        )}
      </header>
      {error ? <Failed why={error} retry={reload} /> : !data && <Loading />}
      {data?.isCopy && <CopyDecision />}
      {data &&
        (data.items.length > 0 ? (
          <SimpleTable
            label="Flows"
            columns={columns}
            rows={data.items}
            keyOf={flow => flow.name}
          />
        ) : (
          <Empty title="No flows">
            A flow filters and reshapes messages, and carries them to other topics, Kafka, a
            database or another broker.
          </Empty>
        ))}
    </>
  );
}

function CopyDecision() {
  return (
    <div class="flow-copy">
      <Failed why="The data folder was copied, moved or restored. All flows are paused until you decide." />
      <div class="actions">
        <ActionButton
          label="Continue as the original"
          done="The flows continue"
          warning="The flows write to their remotes again. The original broker must no longer run."
          run={() => flowsApi.decideCopy('continue')}
        />
        <ActionButton
          label="Start as a new broker"
          done="The flows run under a new identity"
          warning="The flows start under a new identity. Check that the configuration names no production remote."
          run={() => flowsApi.decideCopy('new')}
        />
      </div>
    </div>
  );
}
