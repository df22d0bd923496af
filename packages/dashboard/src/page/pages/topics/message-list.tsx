/** A list of received messages with expandable rows. */
import { useSignal } from '@preact/signals';
import { shortPayload } from '../../format/payload.ts';
import { clockTime } from '../../format/times.ts';
import type { TailMessage } from '../../live/tail.ts';
import { PayloadView } from '../../parts/payload-view.tsx';
import { decoded } from './decoded.ts';
import './message-list.css';

interface Props {
  /** The newest first. */
  readonly messages: readonly TailMessage[];
  /** Hides the topic, because all messages share it. */
  readonly isOfOneTopic?: boolean;
}

export function MessageList({ messages, isOfOneTopic = false }: Props) {
  return (
    <ol class={isOfOneTopic ? 'tail of-one' : 'tail'} aria-label="Messages, the newest first">
      {messages.map(received => (
        <MessageRow key={received.number} {...received} />
      ))}
    </ol>
  );
}

function MessageRow({ atMs, message }: TailMessage) {
  const { topic, payload, retain } = message;
  const shown = decoded(topic, payload);
  const isOpen = useSignal(false);
  return (
    <li>
      <details
        onToggle={event => {
          isOpen.value = event.currentTarget.open;
        }}
      >
        <summary>
          <time class="quiet">{clockTime(atMs)}</time>
          <span class="topic">{topic}</span>
          <span class="payload">{shortPayload(shown) || <i class="quiet">empty</i>}</span>
        </summary>
        {isOpen.value && (
          <>
            <PayloadView topic={topic} payload={shown} original={payload} />
            <p class="quiet small">
              {[
                retain && 'retained',
                message.contentType,
                message.responseTopic && `answer to ${message.responseTopic}`,
                message.expiryMs !== undefined && `expires in ${message.expiryMs / 1000} s`,
                ...message.userProperties.map(([name, value]) => `${name}: ${value}`),
              ]
                .filter(Boolean)
                .join(' · ')}
            </p>
          </>
        )}
      </details>
    </li>
  );
}
