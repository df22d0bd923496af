/** Names the sender of a message. */

import type { ClientRef } from '../../api/answers.ts';
import { api } from '../../api/api.ts';
import { tenantOfTopic } from '../../format/topic-tenant.ts';
import { useResource } from '../../live/resource.ts';
import { useSettled } from '../../live/settled.ts';
import { updates } from '../../live/updates.ts';
import { mountPoints } from '../../session.ts';
import { clientKey, clientLink } from '../clients/client-name.tsx';

/** The search for a sender's user visits every session, so a larger broker shows only the identifier. */
const sessionsMax = 50_000;

/** The sender with its user, unless it is unknown. A backend outside the tenants can publish to their topics too. */
async function lookUp({ clientId, mountPoint: tenant }: ClientRef, signal: AbortSignal) {
  const candidates = tenant ? [tenant, ''] : [tenant];
  for (const mountPoint of candidates) {
    const query = { prefix: clientId, mountPoint, sort: 'clientId', limit: 1 } as const;
    const [first] = (await api.clients(query, signal)).items;
    if (first?.clientId === clientId) return { clientId, mountPoint, user: first.owner };
  }
  for (const mountPoint of candidates) {
    const record = await api.presence({ clientId, mountPoint }, signal);
    if (record !== null) return { clientId, mountPoint, user: record.username };
  }
  return undefined;
}

/** A link to the client, with its user, because many programs have a random identifier. */
export function Sender({ id, topic }: { readonly id: string; readonly topic: string }) {
  // A message names no tenant, but a tenant's client can publish only below its mount point.
  const mountPoint =
    mountPoints.value.length > 0 ? tenantOfTopic(topic, mountPoints.value) : undefined;
  const client = { clientId: id, mountPoint };
  const key = clientKey(client);
  // The senders of a busy topic may take turns faster than they can be looked up.
  const isSettled = useSettled(key) === key;
  const { data: found } = useResource(`${isSettled} ${key}`, async signal => {
    const isLarge = (updates.latest.peek()?.now.sessions ?? 0) > sessionsMax;
    return id === '' || !isSettled || isLarge ? undefined : lookUp(client, signal);
  });
  const user = found?.user;
  if (id === '')
    return (
      <span title="The API, a flow or the broker itself, or the message was imported or stored by an older version">
        no known client
      </span>
    );
  return (
    <>
      <a href={clientLink(found ?? client)}>{id}</a>
      {user && user !== id && ` (user ${user})`}
    </>
  );
}
