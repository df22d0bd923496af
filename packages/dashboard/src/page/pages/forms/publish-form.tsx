/** The forms that publish a message as the signed-in user. */

import { useEffect, useRef } from 'preact/hooks';
import { type Draft, MessageFields, usePublish } from '../../parts/message-fields.tsx';
import { SideForm } from '../../parts/side-form.tsx';
import { TextField } from '../../parts/text-field.tsx';
import { place } from '../../router.ts';

export function PublishForm() {
  const [send, isBusy] = usePublish();
  // Prefill the topic from the URL's filter, if that is a valid topic.
  const { query } = place.peek();
  const topic = query.get('filter') ?? '';
  return (
    <SideForm title="Publish" isWanted={query.has('publish')} onSubmit={send}>
      <TextField
        label="Topic"
        name="topic"
        value={/[+#]/.test(topic) ? '' : topic}
        pattern={['[^+#]+', 'A topic has neither + nor #']}
        isRequired
        isVerbatim
      />
      <MessageFields draft={{ payload: '', qos: 1, retain: false }} isBusy={isBusy} />
    </SideForm>
  );
}

/** Publishes to one topic. The form starts with `draft`, and later messages do not change it. */
export function EditForm({ topic, draft }: { readonly topic: string; readonly draft: Draft }) {
  const [send, isBusy] = usePublish(draft);
  const form = useRef<HTMLFormElement>(null);
  useEffect(() => void form.current?.scrollIntoView({ block: 'nearest' }), []);
  return (
    <form
      ref={form}
      class="edit-value"
      onSubmit={event => {
        event.preventDefault();
        void send(new FormData(event.currentTarget));
      }}
    >
      <input type="hidden" name="topic" value={topic} />
      {draft.isBinary && <p class="caution">The value is binary, so the form starts empty.</p>}
      {draft.lacksProperties && (
        <p class="caution">
          The broker does not remember a message’s properties, so the form has none.
        </p>
      )}
      {draft.payload.includes('\r') && (
        <p class="caution">This form sends each line break as LF, without CR.</p>
      )}
      <MessageFields draft={draft} isBusy={isBusy} />
    </form>
  );
}
