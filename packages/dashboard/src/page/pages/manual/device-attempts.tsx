/** Shows whether a device is connected, and why its attempts have failed. */
import { useRef } from 'preact/hooks';
import type { RefusedAnswer } from '../../api/answers.ts';
import { api } from '../../api/api.ts';
import { counted } from '../../format/units.ts';
import { useResource } from '../../live/resource.ts';
import { useSettled } from '../../live/settled.ts';
import { Failed, Loading } from '../../parts/states.tsx';
import { clientLink, userOf } from '../clients/client-name.tsx';
import { RefusalList } from '../clients/refusal-list.tsx';

const refreshMs = 1_500;
const rowsMax = 3;

interface Props {
  /** The device's client identifier. */
  readonly name: string;
  readonly username: string;
  /** Null if the device needs no login. */
  readonly password: string | null;
  /** The mount point of its tenant; empty without one. */
  readonly mountPoint: string;
}

/** Warns if the session of the device's identifier belongs to another user of its tenant. */
export function OtherHolder({ name, username, mountPoint }: Props) {
  const key = `${name}\0${mountPoint}`;
  const isSettled = useSettled(key) === key && !mountPoint.includes('${');
  const { data } = useResource(
    `${key} ${isSettled}`,
    async signal =>
      isSettled
        ? api.clients({ prefix: name, mountPoint, sort: 'clientId', limit: 1 }, signal)
        : null,
    refreshMs,
  );
  const session = data?.items.find(one => one.clientId === name);
  const holder = session && userOf(session);
  if (!holder || holder === username) return null;
  return (
    <p class="caution">
      Another user, {holder}, holds <a href={clientLink(session)}>the identifier {name}</a>. Choose
      another name, or end that session if this device replaces the other.
    </p>
  );
}

export function DeviceAttempts(device: Props) {
  const { name, username, password, mountPoint } = device;
  // A variable may stand for any tenant.
  const isInTenant = (one: Pick<RefusedAnswer, 'mountPoint'>): boolean =>
    (one.mountPoint ?? '') === mountPoint || mountPoint.includes('${');
  // A login that has failed may have no tenant yet.
  const mayBeInTenant = (row: RefusedAnswer): boolean =>
    isInTenant(row) || (row.mountPoint === undefined && row.sessionOwner === undefined);
  // The time of the last refusal before the page was opened. The browser's clock may be wrong.
  const earlierMs = useRef<number | undefined>(undefined);
  const load = async (signal: AbortSignal) => {
    const [clients, named, connects] = await Promise.all([
      api.clients({ find: name, sort: 'clientId' }, signal),
      api.refused({ find: name }, signal),
      api.refused({ kind: 'connect' }, signal),
    ]);
    earlierMs.current ??= connects.items[0]?.lastAtMs ?? 0;
    const isOwn = (row: (typeof named.items)[number]): boolean =>
      row.clientId === name || row.username === username;
    // A failed handshake has no name, and people often open this page only after it.
    const mayBeOwn = (row: (typeof named.items)[number]): boolean =>
      !(row.clientId || row.username) || row.lastAtMs > earlierMs.current!;
    const sessions = clients.items
      .filter(isInTenant)
      .filter(
        one =>
          userOf(one) === username || (one.clientId === name && password === null && !userOf(one)),
      );
    return {
      session: sessions.find(one => one.isConnected) ?? sessions.at(0),
      own: named.items.filter(mayBeInTenant).filter(isOwn),
      others: connects.items.filter(mayBeInTenant).filter(row => !isOwn(row) && mayBeOwn(row)),
    };
  };
  const { data, error, reload } = useResource(
    JSON.stringify([name, username, !password, mountPoint]),
    load,
    refreshMs,
  );
  if (error) return <Failed why={error} retry={reload} />;
  if (data === undefined) return <Loading />;
  const { session, own, others } = data;
  return (
    <>
      <OtherHolder {...device} />
      <p role="status">
        <a href={clientLink(session ?? { clientId: name, mountPoint })}>{name}</a>{' '}
        {session?.connection
          ? `is connected from ${session.connection.remoteAddress}, with ${counted(session.subscriptions, 'subscription')}.`
          : 'is not connected. If its attempts do not appear here, check its address and the firewall.'}
      </p>
      {own.length > 0 && <RefusalList rows={own.slice(0, rowsMax)} onAllowed={reload} />}
      {others.length > 0 && !session?.connection && (
        <>
          <p class="quiet">These attempts have no name or another one, but may be your device’s:</p>
          <RefusalList rows={others.slice(0, rowsMax)} onAllowed={reload} />
        </>
      )}
    </>
  );
}
