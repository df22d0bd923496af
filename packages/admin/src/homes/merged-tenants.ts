/** The routes of tenants with several homes. */
import type { TenantUsage } from '@godwit/broker/internal';
import { Problem } from '../http/problem.ts';
import { type RemovalQuery, removeTenant } from '../routes/tenants/remove-tenant.ts';
import { type TenantQuery, tenantPage } from '../routes/tenants/tenant-routes.ts';
import type { HomeRequest } from './home-request.ts';

export async function tenants(request: HomeRequest<TenantQuery>): Promise<object> {
  const all = await request.all<TenantUsage[]>({}, 'tenantUsage');
  return tenantPage(
    all.flatMap(({ value }) => value),
    request.input.query,
    request.parts.system,
  );
}

/** Fails if a home is missing or shares move, because a part of the tenant could then stay unnoticed. */
export function tenantRemoval(request: HomeRequest<RemovalQuery>): Promise<object> {
  const { system } = request.parts;
  const mesh = system.broker.mesh!;
  const { version } = mesh.map;
  const checkHomes = (): void => {
    const [home] = request.missing;
    if (home !== undefined)
      throw new Problem(503, `home ${home} does not answer; repeat the removal when it is back`);
    if (mesh.map.move !== null || mesh.map.version !== version)
      throw new Problem(503, 'data is moving between the homes; repeat the removal afterwards');
  };
  return removeTenant(request.input, system, async step => {
    await request.replicate();
    checkHomes();
    const all = await request.all({ step }, 'tenantStep');
    checkHomes();
    return all.map(({ value }) => value);
  });
}
