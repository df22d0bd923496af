/** The field that names a client's tenant in an answer, and selects a tenant in a query. */
import { clientLimitFault } from '@godwit/broker/internal';
import { z } from 'zod';
import type { AdminSystem } from '../../admin-system.ts';
import { Problem } from '../../http/problem.ts';

const text = z.string().max(65_535).optional();

export const mountPoint = text.describe('The mount point of the tenant; absent without one.');

export const tenantQuery = {
  mountPoint: text.describe(
    'Only the tenant with this mount point; empty for the clients without one.',
  ),
};

/** @throws Problem if no listener can give a client this mount point, so that an action would reach nobody */
export function checkTenant(value: string | undefined, { broker }: AdminSystem): void {
  if (!value) return;
  const message = /[+\0]/.test(value)
    ? `is ${JSON.stringify(value)}; expected the mount point of one tenant`
    : clientLimitFault({ kind: 'mountPoint', value }, broker.tenants.mountPoints)?.message;
  if (message) throw Problem.invalid(`mountPoint ${message}`, [{ field: 'mountPoint', message }]);
}
