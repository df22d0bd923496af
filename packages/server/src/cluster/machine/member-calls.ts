/** What a machine answers at its member port. */
import { existsSync } from 'node:fs';
import type { ClusterStatus } from '@godwit/admin';
import type { NatsLogs } from '@godwit/cluster-nats';
import type { Clock } from '@godwit/runtime';
import type { Log } from '../../log/log.ts';
import { authorityDigest, newSecret, tokenText } from './join-token.ts';
import type { MachineFolder } from './machine-folder.ts';
import {
  admit,
  checkQuorum,
  checkToken,
  type IsUp,
  NotYet,
  retire,
  withToken,
} from './member-changes.ts';
import type { MemberList } from './member-list.ts';
import type { MemberCalls } from './member-port.ts';
import { addressOf, type Member, type Members, Port } from './members.ts';
import { packSettings } from './shared-settings.ts';

export interface CallParts {
  readonly folder: MachineFolder;
  readonly list: MemberList;
  readonly logs: Pick<NatsLogs, 'servers'>;
  readonly own: Member;
  readonly configFile: string | undefined;
  readonly clock: Clock;
  readonly log: Log;
  progress(): Promise<string | null>;
  /** Null until the cluster has formed. */
  status(): ClusterStatus | null;
}

export function memberCalls(parts: CallParts): MemberCalls {
  const { folder, list, logs, own, configFile, clock, log } = parts;
  const address = addressOf(own.link, Port.members);
  const isUp: IsUp = ({ server }) => logs.servers.some(one => one.name === server && !one.error);
  const change = (edit: (members: Members) => Members): Promise<Members> => {
    const { isFormed, machines } = list.current;
    if (isFormed || machines[0].server === own.server) return list.change(edit);
    throw new NotYet(`${machines[0].name} must be running until three machines have joined`);
  };
  return {
    authority: async () => ({ cert: folder.authority.cert }),
    async settings({ secret }) {
      checkToken(list.current, secret, clock.wallMs(), true);
      const { clientAuthority } = folder;
      if (configFile !== undefined)
        return { ...(await packSettings(configFile, address.host)), clientAuthority };
      throw new Error(`${own.name} runs without a configuration file; join with --keep-config`);
    },
    async join(request) {
      const members = await change(before => admit(before, request, clock.wallMs(), isUp));
      const { name: node, link, replaces } = request;
      log.info('a machine is joining', { node, link, replaces });
      return { members, authority: folder.authority };
    },
    members: async () => list.current,
    progress: async () => ({ progress: await parts.progress(), members: list.current }),
    sees: async ({ name }) => ({ isSeen: existsSync(folder.path(name)) }),
    status: async () => ({ status: parts.status() }),
    async token({ uses, lifetimeMs }) {
      const secret = newSecret();
      const terms = { usesLeft: uses, expiresAtMs: clock.wallMs() + lifetimeMs };
      await change(before => withToken(before, secret, terms)).catch(error => {
        // The log's own error does not say which machines are down, or what to do.
        checkQuorum(list.current, isUp);
        throw error;
      });
      log.info('a token was issued', { uses });
      const authority = authorityDigest(folder.authority.cert);
      return { token: tokenText({ address, authority, secret }) };
    },
    async remove({ name }) {
      const members = await change(before => retire(before, name, isUp));
      log.info('a machine is being removed', { node: name });
      return members;
    },
  };
}
