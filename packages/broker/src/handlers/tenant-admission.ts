/** Checks an authenticated client against the limits that it shares with its tenant. */
import { ReasonCode } from '@godwit/protocol';
import type { Connection } from '../connection/connection.ts';
import type { Session } from '../session/session.ts';
import type { ClientLimits } from '../settings/client-limits.ts';
import type { Tenant } from '../tenants/tenant.ts';

/**
 * Whether the client's tenant has room for it. If not, the client is refused.
 * @param session the session that the client would resume or replace
 */
export function tenantAdmits(connection: Connection, session: Session | undefined): boolean {
  const { mountPoint, context } = connection;
  const tenant = context.tenants.of(mountPoint);
  if (tenant === undefined) return true;
  const own = session?.tenant === tenant ? session : undefined;
  const limit = reachedLimit(tenant, own, context.clock.monotonicMs());
  if (limit === null) return true;
  connection.explainEnd('quota', `the tenant ${mountPoint} has reached its ${limit}`);
  connection.refuse(
    limit === 'connectsPerSecond' ? ReasonCode.connectionRateExceeded : ReasonCode.quotaExceeded,
  );
  return false;
}

function reachedLimit(
  tenant: Tenant,
  own: Session | undefined,
  nowMs: number,
): keyof ClientLimits | null {
  // A device that replaces its broken connection needs no room, unless its tenant is locked out.
  const isReplacing = own?.isConnected && tenant.limits?.connectionsMax !== 0;
  if (!isReplacing && !tenant.hasRoom('connections', 1)) return 'connectionsMax';
  if (own === undefined && !tenant.hasRoom('sessions', 1)) return 'sessionsMax';
  return tenant.connectRate?.tryTake(nowMs) === false ? 'connectsPerSecond' : null;
}
