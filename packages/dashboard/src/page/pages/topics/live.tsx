/** Shows live messages and a form for publishing. */
import { useSignal } from '@preact/signals';
import { useRef } from 'preact/hooks';
import { counted } from '../../format/units.ts';
import { type TailMessage, useTail } from '../../live/tail.ts';
import { Empty, Failed } from '../../parts/states.tsx';
import { place, refine } from '../../router.ts';
import { mayWrite } from '../../session.ts';
import './live.css';
import { onDemand } from '../on-demand.tsx';
import { MessageList, SaveMessages } from './message-list.tsx';

const PublishForm = onDemand('PublishForm');

export function Live() {
  const filter = place.value.query.get('filter') ?? '';
  const typed = useRef<HTMLInputElement>(null);
  const start = (event: SubmitEvent): void => {
    event.preventDefault();
    refine({ filter: typed.current?.value });
  };
  return (
    <>
      <header class="head">
        <h1>Live</h1>
      </header>
      <div class="beside">
        <section aria-label="Messages">
          <form class="filters" onSubmit={start}>
            <label class="field wide">
              Topic filter
              <input
                key={filter}
                ref={typed}
                class="mono"
                required
                defaultValue={filter}
                placeholder="site/+/temperature"
                autocapitalize="none"
                autocomplete="off"
                spellcheck={false}
              />
            </label>
            <button type="submit" class="primary">
              Follow
            </button>
            {filter !== '' && (
              <button type="button" onClick={() => refine({ filter: '' })}>
                Stop
              </button>
            )}
          </form>
          {filter === '' ? (
            <Empty title="No topic filter yet">
              Give a topic filter: <code>+</code> stands for one level, <code>#</code> for all that
              follow.
            </Empty>
          ) : (
            <Messages key={filter} filter={filter} />
          )}
        </section>
        {mayWrite.value && <PublishForm />}
      </div>
    </>
  );
}

function Messages({ filter }: { readonly filter: string }) {
  const tail = useTail(filter);
  const held = useSignal<readonly TailMessage[] | null>(null);
  const error = tail.error.value;
  if (error !== undefined) return <Failed why={error} retry={() => tail.start()} />;
  const shown = held.value ?? tail.messages.value;
  const isHeld = held.value !== null;
  const hold = (): void => {
    held.value = isHeld ? null : tail.messages.peek();
  };
  if (shown.length === 0) {
    return <Empty title={tail.isOpen.value ? 'No messages yet' : 'Connecting…'} />;
  }
  return (
    <>
      <p class="tail-head">
        <span class="quiet">{counted(tail.count.value, 'message')}</span>
        <SaveMessages messages={shown} />
        <button type="button" aria-pressed={isHeld} onClick={hold}>
          {isHeld ? 'Go on' : 'Hold'}
        </button>
      </p>
      <MessageList messages={shown} />
    </>
  );
}
