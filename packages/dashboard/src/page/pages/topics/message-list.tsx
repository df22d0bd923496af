/** A list of received messages with expandable rows. */

import { useSignal } from '@preact/signals';
import { shortPayload, toBase64, wholeText } from '../../format/payload.ts';
import { clockTime } from '../../format/times.ts';
import { originOf, ownProperties } from '../../live/mqtt.ts';
import type { TailMessage } from '../../live/tail.ts';
import { PayloadView } from '../../parts/payload-view.tsx';
import { saveFile } from '../../parts/save-file.ts';
import { decoded } from './decoded.ts';
import { Sender } from './sender.tsx';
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

/** A button that downloads messages as one JSON object per line, the oldest first. */
export function SaveMessages({ messages }: Props) {
  const save = (): void => saveFile('messages.jsonl', messages.toReversed().map(lineOf).join(''));
  return (
    <button type="button" onClick={save}>
      Save messages
    </button>
  );
}

function lineOf({ atMs, message }: TailMessage): string {
  const { topic, payload, contentType, responseTopic, correlationData, expiryMs } = message;
  const text = wholeText(payload);
  const line = {
    receivedAt: new Date(atMs).toISOString(),
    topic,
    ...originOf(message),
    ...(text === undefined ? { payloadBase64: toBase64(payload) } : { payload: text }),
    contentType,
    responseTopic,
    correlationData: correlationData && toBase64(correlationData),
    expiryMs,
    userProperties: ownProperties(message),
  };
  return `${JSON.stringify(line)}\n`;
}

function MessageRow({ atMs, message }: TailMessage) {
  const { topic, payload, retain } = message;
  const origin = originOf(message);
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
          <time class="quiet">{retain ? 'earlier' : clockTime(atMs)}</time>
          <span class="topic" title={topic}>
            <bdi dir="ltr">{topic}</bdi>
          </span>
          <span class="payload">{shortPayload(shown) || <i class="quiet">empty</i>}</span>
          <span class="origin quiet">
            <span>{origin.publisher}</span>{' '}
            <span>
              QoS {origin.qos}
              {origin.retain && ' · retained'}
            </span>
          </span>
        </summary>
        {isOpen.value && (
          <>
            <PayloadView topic={topic} payload={shown} original={payload} />
            <p class="quiet small">
              From <Sender id={origin.publisher} topic={topic} />
              {[
                message.contentType,
                message.responseTopic && `answer to ${message.responseTopic}`,
                message.expiryMs !== undefined && `expires in ${message.expiryMs / 1000} s`,
                ...ownProperties(message).map(([name, value]) => `${name}: ${value}`),
              ]
                .filter(Boolean)
                .map(text => ` · ${text}`)}
            </p>
          </>
        )}
      </details>
    </li>
  );
}
