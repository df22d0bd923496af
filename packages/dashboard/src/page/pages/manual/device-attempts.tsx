/** Shows whether a device is connected, and why its attempts have failed. */
import { useRef } from 'preact/hooks';
import type { ClientRef } from '../../api/answers.ts';
import { api } from '../../api/api.ts';
import { counted } from '../../format/units.ts';
import { useResource } from '../../live/resource.ts';
import { Failed, Loading } from '../../parts/states.tsx';
import { clientLink, userOf } from '../clients/client-name.tsx';
import { RefusalList } from '../clients/refusal-list.tsx';

const refreshMs = 1_500;
const rowsMax = 3;

interface Props {
  /** The device's client identifier or user name. */
  readonly name: string;
  /** The mount point of its tenant; empty without one. */
  readonly mountPoint: string;
}

export function DeviceAttempts({ name, mountPoint }: Props) {
  // A login that has failed has no tenant yet, and a variable may stand for any tenant.
  const mayBeInTenant = (one: Pick<ClientRef, 'mountPoint'>): boolean =>
    (one.mountPoint ?? mountPoint) === mountPoint || mountPoint.includes('${');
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
      [row.clientId, row.username].includes(name);
    // A failed handshake has no name, and people often open this page only after it.
    const mayBeOwn = (row: (typeof named.items)[number]): boolean =>
      !(row.clientId || row.username) || row.lastAtMs > earlierMs.current!;
    const sessions = clients.items
      .filter(mayBeInTenant)
      .filter(one => [one.clientId, userOf(one)].includes(name));
    return {
      session: sessions.find(one => one.isConnected) ?? sessions.at(0),
      own: named.items.filter(mayBeInTenant).filter(isOwn),
      others: connects.items.filter(mayBeInTenant).filter(row => !isOwn(row) && mayBeOwn(row)),
    };
  };
  const { data, error, reload } = useResource(`${name}\0${mountPoint}`, load, refreshMs);
  if (error) return <Failed why={error} retry={reload} />;
  if (data === undefined) return <Loading />;
  const { session, own, others } = data;
  return (
    <>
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
