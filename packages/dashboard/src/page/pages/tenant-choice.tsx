/** The field, the label and the link parameter that confine an action to one tenant. */
import { useSignal } from '@preact/signals';
import { call } from '../api/request.ts';
import type { Query } from '../format/query.ts';
import { useResource } from '../live/resource.ts';
import { mountPoints } from '../session.ts';

/** No mount point has a wildcard. */
const all = '#';

/** Names a tenant in a link. An empty parameter stands for the clients without one. */
export function tenantQuery(mountPoint: string | undefined): Query {
  return { tenant: mountPoint === '' ? null : mountPoint };
}

/** Follows the name in a ban or a limit, if that holds in only one tenant. */
export function InTenant({ mountPoint }: { readonly mountPoint: string | undefined }) {
  if (mountPoint === undefined) return null;
  return (
    <span class="quiet small"> {mountPoint ? `in ${mountPoint}` : 'outside the tenants'}</span>
  );
}

/** The mount point in a form with a {@link TenantChoice}; undefined for all tenants. */
export function tenantIn(fields: FormData): string | undefined {
  const chosen = fields.get('tenant') as string | null;
  return chosen === null || chosen === all ? undefined : chosen;
}

/** It offers the first 1,000 tenants and `initial`. A broker without tenants has no such field. */
export function TenantChoice({ initial }: { readonly initial: string | undefined }) {
  const hasTenants = mountPoints.value.length > 0;
  const chosen = useSignal(initial ?? all);
  const { data = [] } = useResource('tenants', async signal =>
    hasTenants ? (await call('get /tenants', { query: { limit: 1000 }, signal })).items : [],
  );
  if (!hasTenants && initial === undefined) return null;
  const offered = new Set([all, initial ?? all, ...data.map(one => one.mountPoint), '']);
  return (
    <label class="field">
      Applies in
      <select
        name="tenant"
        value={chosen.value}
        onChange={event => {
          chosen.value = event.currentTarget.value;
        }}
      >
        {Array.from(offered, one => (
          <option key={one} value={one}>
            {one === all ? 'All tenants' : one || 'Outside the tenants'}
          </option>
        ))}
      </select>
    </label>
  );
}
