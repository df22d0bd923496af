/** Refuses a client for a ban, a limit or the load, and tells the operator which one it was. */
import { ReasonCode } from '@godwit/protocol';
import type { Bans } from '../admission/bans.ts';
import type { Connection } from '../connection/connection.ts';
import { Phase } from '../connection/phase.ts';

export function refuseAdmission(connection: Connection, reasonCode: number, bans: Bans): void {
  const { client, context, phase } = connection;
  const detail = admissionDetail(connection, reasonCode, bans);
  if (reasonCode === ReasonCode.banned && phase === Phase.connecting)
    context.refusals.note(client, { detail, mayReturn: !bans.isPermanentFor(client) });
  connection.refuseFor(detail, reasonCode);
}

function admissionDetail(connection: Connection, reasonCode: number, bans: Bans): string {
  const { limits, load } = connection.context;
  switch (reasonCode) {
    case ReasonCode.serverBusy:
      return load.load.reasons.join(', and ') || 'the load was high when it connected';
    case ReasonCode.connectionRateExceeded: {
      const keys = [
        limits.connectsPerSecondPerAddress > 0 && 'limits.connectsPerSecondPerAddress',
        connection.ticket.entrance.rate !== null && 'the connectsPerSecond of its listener',
        limits.connectsPerSecond > 0 && 'limits.connectsPerSecond',
      ];
      return `${keys.filter(Boolean).join(' or ')} is reached`;
    }
    case ReasonCode.banned:
      return banDetail(connection, bans);
    default:
      return 'its user has reached limits.connectionsPerUsernameMax';
  }
}

function banDetail({ client }: Connection, bans: Bans): string {
  const { clientId, username, remoteAddress, claimedAddress = remoteAddress } = client;
  if (bans.hasName('clientId', clientId)) return 'its client identifier is banned';
  if (username !== undefined && bans.hasName('username', username)) return 'its user is banned';
  if (bans.hasAddress(remoteAddress) || bans.hasAddress(claimedAddress))
    return 'its address is banned';
  const ban = bans.inTenant(client);
  if (ban !== undefined && bans.stored.has(ban))
    return `its ${ban.kind === 'username' ? 'user' : 'client identifier'} is banned in its tenant`;
  return 'it connects more often than limits.flappingConnectsMax allows';
}
