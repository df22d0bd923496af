/** Sessions that outlive their connection, for cases about what is left in them. */
import type { ConnectPacket, ConnectProperties } from '@godwit/protocol';
import type { CaseClient } from '../case/case-client.ts';
import type { CaseContext } from '../case/case-context.ts';

/** CONNECT fields that resume any existing session and keep it for a minute. */
export function kept(properties: ConnectProperties = {}): Partial<ConnectPacket> {
  return { cleanStart: false, properties: { sessionExpiryInterval: 60, ...properties } };
}

/** Resumes a session on a new connection. */
export async function resume(
  t: CaseContext,
  clientId: string,
  properties: ConnectProperties = {},
): Promise<CaseClient> {
  return await t.connect({ clientId, ...kept(properties) });
}
