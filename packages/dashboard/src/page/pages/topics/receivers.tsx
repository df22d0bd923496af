/** Lists the clients, flows, streams and work queues that get a topic's messages. */
import { offlineDeliveryText } from '@godwit/admin/internal';
import type { ReceiverInfo } from '@godwit/broker/internal';
import { useState } from 'preact/hooks';
import { api } from '../../api/api.ts';
import { useResource } from '../../live/resource.ts';
import { Listed } from '../../parts/listed.tsx';
import { linkTo } from '../../router.ts';

const refreshMs = 3_000;
const rowsAtFirst = 20;
const rowsMax = 1000;

const isDashboard = ({ name, username }: ReceiverInfo): boolean =>
  name.startsWith(`admin/${username}/`);

export function Receivers({ topic }: { readonly topic: string }) {
  const [limit, setLimit] = useState(rowsAtFirst);
  const list = useResource(
    `${limit} ${topic}`,
    async signal => {
      const page = await api.receivers({ topic, limit }, signal);
      return { ...page, items: page.items.filter(one => !isDashboard(one)) };
    },
    refreshMs,
  );
  const hasMore = typeof list.data?.next === 'number';
  return (
    <section aria-label="Who gets it">
      <h2>Who gets it</h2>
      <Listed
        list={list}
        none={
          !hasMore &&
          'Nobody subscribes to this topic. The device may be offline, or the topic misspelt; topics are case-sensitive.'
        }
      >
        {items => (
          <ul class="receivers">
            {items.map(one => (
              <Receiver key={`${one.kind} ${one.name} ${one.mountPoint} ${one.filter}`} {...one} />
            ))}
          </ul>
        )}
      </Listed>
      {list.data?.items.some(({ state }) => state === 'offline') && (
        <p class="quiet small">{offlineDeliveryText}</p>
      )}
      {hasMore &&
        (limit < rowsMax ? (
          <button type="button" class="link" onClick={() => setLimit(rowsMax)}>
            Show more
          </button>
        ) : (
          <p class="quiet small">
            There are more: <code>godwit ctl topic TOPIC --all</code> lists them.
          </p>
        ))}
    </section>
  );
}

function Receiver({ kind, name, mountPoint, username, filter, qos, state }: ReceiverInfo) {
  return (
    <li>
      <div>
        <a
          href={linkTo(`/${kind}`, kind === 'client' ? { id: name, tenant: mountPoint } : { name })}
        >
          {name}
        </a>
        {username && username !== name && ` (user ${username})`}
        <p class="quiet small">
          <code>{filter}</code>
          {kind === 'client' && ` · QoS ${qos}`}
          {filter.startsWith('$share/') && (
            <>
              {' '}
              · takes turns with <a href={linkTo('/group', { filter })}>its group</a>
            </>
          )}
        </p>
      </div>
      {state === 'denied' ? (
        <b class="refused">denied by a rule</b>
      ) : (
        <span class={state ?? 'quiet'}>{state ?? kind}</span>
      )}
    </li>
  );
}
