/** Links to clients and their tenants, and the filter of a list by tenant. */
import type { ClientRef, Session } from '../../api/answers.ts';
import { linkTo, place, refine } from '../../router.ts';
import { mountPoints, ownTenant } from '../../session.ts';
import { tenantQuery } from '../tenant-choice.tsx';

export function userOf({ connection, departure, owner }: Session): string | null {
  return (connection ?? departure)?.username ?? owner;
}

export function clientLink({ clientId, mountPoint }: ClientRef): string {
  return linkTo('/client', { id: clientId, ...tenantQuery(mountPoint) });
}

/** The mount point that selects exactly this session's tenant; undefined on a broker without tenants. */
export function exactTenant({ mountPoint }: Session): string | undefined {
  return mountPoint ?? (mountPoints.value.length > 0 ? '' : undefined);
}

/** Tells the rows of clients apart. */
export function clientKey({ clientId, mountPoint = '' }: ClientRef): string {
  return `${clientId}\0${mountPoint}`;
}

export function TenantLink({ mountPoint }: { readonly mountPoint: string }) {
  return <a href={linkTo('/tenant', { name: mountPoint })}>{mountPoint}</a>;
}

/** The tenant to which the page's address confines its list. */
export function chosenTenant(): string | undefined {
  return place.value.query.get('tenant') ?? undefined;
}

/** Says that a list shows only one tenant, and ends that. */
export function TenantFilter() {
  const mountPoint = chosenTenant();
  if (mountPoint === undefined || ownTenant.value !== undefined) return null;
  return (
    <p class="words">
      Only the tenant <TenantLink mountPoint={mountPoint} /> ·{' '}
      <button type="button" class="link" onClick={() => refine({ tenant: undefined })}>
        Show all tenants
      </button>
    </p>
  );
}

interface ClientNameProps extends ClientRef {
  readonly username: string | null;
  readonly isAway?: boolean;
}

/** In a long list, the user shows here only on a phone, where its own column is hidden. */
export function ClientName({ clientId, mountPoint, username, isAway }: ClientNameProps) {
  return (
    <>
      <a class={isAway ? 'away' : undefined} href={clientLink({ clientId, mountPoint })}>
        {clientId}
      </a>
      {mountPoint && ownTenant.value === undefined && (
        <span class="quiet small">
          {' '}
          <TenantLink mountPoint={mountPoint} />
        </span>
      )}
      {username && username !== clientId && <div class="quiet client-user">{username}</div>}
    </>
  );
}
