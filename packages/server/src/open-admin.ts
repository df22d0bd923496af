/** Opens the admin listener that a piece of configuration asks for. */
import {
  type AdminAccess,
  AdminHandler,
  AdminServer,
  type AdminUser,
  type ClusterView,
} from '@godwit/admin';
import { Gate, userOf } from '@godwit/auth';
import { dashboardFolder } from '@godwit/dashboard';
import { type Administered, adminSystem } from './admin-system.ts';
import { tokenHash, userHash } from './config/admin-rules.ts';
import type { AdminConfig } from './config/config.ts';

/** Passwords that are checked at once, and that wait for it. */
const checksMax = 2;
const checksWaitingMax = 32;

/** @throws Error of the system, or about a token's file */
export async function openAdmin(config: AdminConfig, server: Administered): Promise<AdminServer> {
  const { host, port = 0 } = config;
  const system = adminSystem(server);
  return AdminServer.listen({
    ...adminAccess(config),
    system,
    host,
    port,
    pages: dashboardFolder(),
  });
}

/** The API and the dashboard of a cluster's active node; the nodes bring the connections. */
export function adminHandler(
  config: AdminConfig,
  server: Administered,
  cluster: ClusterView,
): AdminHandler {
  const serverStats = (): Record<string, number> => ({ ...server.metrics, ...cluster.stats() });
  const system = Object.assign(adminSystem(server), { cluster, serverStats });
  return new AdminHandler({ ...adminAccess(config), system, pages: dashboardFolder() });
}

/** @throws Error about a token's file */
export function adminAccess(config: AdminConfig): AdminAccess {
  const { loginSeconds, requestsPerSecondMax } = config;
  const tokens = config.tokens.map(token => ({
    name: token.name,
    sha256: tokenHash(token),
    scopes: token.scopes,
    expiresAtMs: token.expires === undefined ? undefined : Date.parse(token.expires),
  }));
  const gate = new Gate({ runningMax: checksMax, waitingMax: checksWaitingMax });
  const users = config.users.map((one): AdminUser => {
    const { name, scopes } = one;
    const user = userOf(userHash(one));
    const check = async (password: string): Promise<boolean> =>
      user !== null && (await gate.run(() => user.check(Buffer.from(password))));
    return { name, scopes, check };
  });
  return { tokens, users, loginSeconds, requestsPerSecondMax };
}
