/** The pane beside the tree: one topic's value, its history, and its messages since it was opened. */
import { systemClock } from '@godwit/runtime';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import type { RetainedSummary } from '../../api/answers.ts';
import { api } from '../../api/api.ts';
import { streamsApi } from '../../api/streams.ts';
import { ago, fullTime } from '../../format/times.ts';
import { counted } from '../../format/units.ts';
import type { Value } from '../../live/pulse.ts';
import { useResource } from '../../live/resource.ts';
import { seenTopics } from '../../live/seen-topics.ts';
import { Tail, type TailMessage } from '../../live/tail.ts';
import { type Fact, Facts } from '../../parts/facts.tsx';
import { Icon } from '../../parts/icon.tsx';
import { attempt } from '../../parts/notices.tsx';
import { ask } from '../../parts/question.tsx';
import { linkTo } from '../../router.ts';
import { mayWrite } from '../../session.ts';
import { onDemand } from '../on-demand.tsx';
import { decoded } from './decoded.ts';
import { MessageList } from './message-list.tsx';
import './topic.css';
import { TopicValue } from '../../parts/topic-value.tsx';
import { TopicNumbers } from './topic-numbers.tsx';

const TopicHistory = onDemand('TopicHistory');

const refreshMs = 5_000;

interface Props {
  readonly name: string;
  readonly onClose: () => void;
}

export function TopicPane({ name, onClose }: Props) {
  const pane = useRef<HTMLElement>(null);
  useEffect(() => pane.current?.focus({ preventScroll: true }), []);
  const onKeyDown = ({ key }: KeyboardEvent): void => {
    if (key === 'Escape') onClose();
  };
  return (
    <section class="topic-pane" aria-label="Topic" tabIndex={-1} ref={pane} onKeyDown={onKeyDown}>
      <header>
        <h2>{name}</h2>
        <button type="button" class="plain" aria-label="Close the topic" onClick={onClose}>
          <Icon name="close" />
        </button>
      </header>
      <Details name={name} />
    </section>
  );
}

function Details({ name }: { readonly name: string }) {
  const tail = useMemo(() => new Tail(name), [name]);
  useEffect(() => {
    void tail.start();
    return () => tail.stop();
  }, [tail]);
  const retained = useResource(name, signal => api.retained(name, signal), refreshMs);
  const remove = async (): Promise<void> => {
    const text = 'New subscribers will no longer get it.';
    if (!(await ask('Delete the retained message?', text, 'Delete'))) return;
    await attempt('The retained message is gone', () => api.deleteRetained(name));
    await retained.reload();
  };
  const { pulse } = seenTopics.value;
  const earlier = useMemo(() => {
    const values = pulse.of(name)?.values ?? [];
    return values.some(({ isCut }) => isCut) ? [] : values;
  }, []);
  const originals = latestPayloads(tail.messages.value, earlier).slice(0, 2);
  const [last, previous] = originals.map(payload => decoded(name, payload));
  const streams = useResource(name, signal => streamsApi.streams(signal, name));
  // Of several streams, the one that reaches back furthest.
  const [stream] = (streams.data?.items ?? []).toSorted(
    (a, b) => (a.oldestAtMs ?? Number.MAX_VALUE) - (b.oldestAtMs ?? Number.MAX_VALUE),
  );
  const message = retained.data;
  return (
    <>
      {mayWrite.value && (
        <div class="actions">
          <a class="button" href={linkTo('/live', { filter: name, publish: true })}>
            Publish
          </a>
          <a class="button" href={linkTo('/flow-editor', { from: name })}>
            New flow
          </a>
          {message && (
            <button type="button" class="danger" onClick={() => void remove()}>
              Delete retained
            </button>
          )}
        </div>
      )}
      {last === undefined ? (
        <p class="topic-value quiet">No value yet: nothing is retained, and no message has come.</p>
      ) : (
        <TopicValue topic={name} payload={last} original={originals[0]} previous={previous} />
      )}
      <Facts facts={factsOf(message)} />
      {stream && <TopicHistory stream={stream.name} oldestAtMs={stream.oldestAtMs} topic={name} />}
      <TopicNumbers tail={tail} earlier={earlier} />
      <section>
        <h2>{counted(tail.count.value, 'message')} since you opened it</h2>
        <MessageList messages={tail.messages.value} isOfOneTopic />
      </section>
    </>
  );
}

/** The latest payloads, the newest first, from this page and from the tree. */
function latestPayloads(received: readonly TailMessage[], earlier: readonly Value[]): Uint8Array[] {
  // The retained message that a subscription starts with is no news if the tree saw the topic.
  const fresh = received
    .slice(0, 2)
    .filter(({ message }) => !message.retain || earlier.length === 0);
  return [...fresh.map(({ message }) => message), ...earlier].map(({ payload }) => payload);
}

function factsOf(message: RetainedSummary | null | undefined): readonly Fact[] {
  if (!message) return [['Retained', message === null ? 'no' : '…']];
  const { setAtSeconds, expiresAtMs, qos, publisher } = message;
  return [
    [
      'Retained',
      setAtSeconds === 0
        ? 'since before the last start'
        : ago(systemClock.wallMs() / 1000 - setAtSeconds),
    ],
    ['Published by', publisher || 'unknown'],
    ['QoS', String(qos)],
    ['Expires', expiresAtMs === 0 ? 'never' : fullTime(expiresAtMs)],
  ];
}
