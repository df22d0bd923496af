/** A form that publishes a message as the signed-in user. */
import type { PublishInit } from '@godwit/client';
import { useSignal } from '@preact/signals';
import { publish } from '../../live/mqtt.ts';
import { notify } from '../../parts/notices.tsx';
import { SideForm, textOf } from '../../parts/side-form.tsx';
import { TextField } from '../../parts/text-field.tsx';
import { place } from '../../router.ts';

/** Reads the publish options from the form, except topic and payload. */
function initOf(fields: FormData): PublishInit {
  const contentType = textOf(fields, 'contentType');
  const responseTopic = textOf(fields, 'responseTopic');
  const seconds = Number(textOf(fields, 'seconds'));
  const userProperties = textOf(fields, 'userProperties')
    .split('\n')
    .filter(line => line.trim() !== '')
    .map(line => {
      const [name, ...value] = line.split(':');
      return [name.trim(), value.join(':').trim()] as const;
    });
  return {
    qos: Number(textOf(fields, 'qos')) as 0 | 1 | 2,
    retain: fields.has('retain'),
    ...(contentType !== '' && { contentType }),
    ...(responseTopic !== '' && { responseTopic }),
    ...(seconds > 0 && { expiryMs: seconds * 1000 }),
    ...(userProperties.length > 0 && { userProperties }),
  };
}

function Properties() {
  return (
    <details class="properties">
      <summary>Properties</summary>
      <TextField label="Content type" name="contentType" placeholder="application/json" />
      <TextField label="Response topic" name="responseTopic" isVerbatim />
      <TextField
        label="Expires after, in seconds"
        name="seconds"
        placeholder="Never"
        pattern={['\\d+', 'A whole number']}
      />
      <label class="field">
        User properties, one per line
        <textarea
          name="userProperties"
          class="mono"
          rows={2}
          placeholder="name: value"
          spellcheck={false}
        />
      </label>
    </details>
  );
}

export function PublishForm() {
  const isBusy = useSignal(false);
  const send = async (fields: FormData): Promise<void> => {
    isBusy.value = true;
    try {
      const [topic, payload] = [textOf(fields, 'topic'), textOf(fields, 'payload')];
      const isWanted = await publish(topic, payload, initOf(fields));
      notify(isWanted ? 'Published' : 'Published; nobody subscribes to this topic');
    } catch (error) {
      notify((error as Error).message, true);
    }
    isBusy.value = false;
  };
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
      <label class="field">
        Payload
        <textarea name="payload" class="mono" rows={5} spellcheck={false} />
      </label>
      <Properties />
      <div class="actions">
        <label class="inline">
          QoS
          <select name="qos">
            <option>0</option>
            <option selected>1</option>
            <option>2</option>
          </select>
        </label>
        <label class="inline">
          <input type="checkbox" name="retain" /> Retain
        </label>
        <button type="submit" class="primary" disabled={isBusy.value}>
          Publish
        </button>
      </div>
    </SideForm>
  );
}
