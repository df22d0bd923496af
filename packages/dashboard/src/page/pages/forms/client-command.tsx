/** A form that publishes to a topic to which a client subscribes. */
import { topicMatchesFilter } from '@godwit/protocol';
import { useState } from 'preact/hooks';
import type { Session } from '../../api/answers.ts';
import { api } from '../../api/api.ts';
import { useResource } from '../../live/resource.ts';
import { Listed } from '../../parts/listed.tsx';
import { MessageFields, usePublish } from '../../parts/message-fields.tsx';
import { notify } from '../../parts/notices.tsx';
import { textOf } from '../../parts/side-form.tsx';
import { TextField } from '../../parts/text-field.tsx';

const filtersMax = 1000;
/** A shared subscription may give a message to another client, and only the broker publishes to the others. */
const notForCommands = /^\$(share|queue|stream|SYS|presence)\//;

export function ClientCommand(client: Session) {
  const list = useResource(`${client.subscriptions}`, async signal => {
    const { items } = await api.clientSubscriptions(client, filtersMax, signal);
    return { items: items.filter(one => !one.isSuspended && !notForCommands.test(one.filter)) };
  });
  return (
    <Listed list={list} none="It has no subscription that a command would surely reach.">
      {items => (
        <Form filters={items.map(one => one.filter)} mountPoint={client.mountPoint ?? ''} />
      )}
    </Listed>
  );
}

interface FormProps {
  /** They begin with the mount point, which the form hides, as the device does not see it either. */
  readonly filters: readonly string[];
  readonly mountPoint: string;
}

function Form({ filters, mountPoint }: FormProps) {
  const [send, isBusy] = usePublish();
  const [filter, setFilter] = useState(filters[0]);
  const shown = filter.slice(mountPoint.length);
  const hasWildcard = /[+#]/.test(filter);
  const submit = (fields: FormData): void => {
    const topic = hasWildcard ? mountPoint + textOf(fields, 'topic') : filter;
    fields.set('topic', topic);
    if (topicMatchesFilter(topic, filter)) void send(fields);
    else notify(`Nothing was sent, because the topic does not match ${shown}`, true);
  };
  return (
    <form
      class="command"
      onSubmit={event => {
        event.preventDefault();
        submit(new FormData(event.currentTarget));
      }}
    >
      <label class="field">
        Subscription
        <select value={filter} onChange={event => setFilter(event.currentTarget.value)}>
          {filters.map(one => (
            <option key={one} value={one}>
              {one.slice(mountPoint.length)}
            </option>
          ))}
        </select>
      </label>
      {hasWildcard && (
        <TextField
          key={filter}
          label="Topic"
          name="topic"
          value={shown.replace(/#$/, '')}
          pattern={['[^+#]+', 'Replace each + with a level of the topic']}
          isRequired
          isVerbatim
        />
      )}
      <MessageFields draft={{ payload: '', qos: 1, retain: false }} isBusy={isBusy} />
      <p class="quiet small">Other clients that subscribe to this topic get the command too.</p>
    </form>
  );
}
