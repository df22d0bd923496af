/** Describes shared subscriptions for the inspector. */

import type { GroupBacklog } from '../groups/group-backlog.ts';
import type { SharedGroup } from '../routing/shared-group.ts';
import { tenantOf } from '../shares/qualified-name.ts';

export interface GroupInfo {
  /** The full filter: `$share/name/filter`. */
  readonly filter: string;
  readonly members: number;
  readonly membersConnected: number;
  /** QoS 1 and 2 messages that are in flight or queued, summed over all members and the group. */
  readonly load: number;
  /** With the strategy `balanced`: the messages of the group's queue, and unsent QoS 2 in stored sessions. */
  readonly waitingMessages?: number;
  /** With `balanced`: for how long no waiting message has left, although a connected member is idle. */
  readonly stalledSeconds?: number;
}

export interface StalledGroup extends GroupInfo {
  /** Set if the cause is QoS 2 messages that only this member can get. */
  readonly clientId?: string;
}

/** A worker without a window of its own that holds many jobs, while another worker of its group is idle. */
export interface HoardingWorker {
  /** The group's full filter. */
  readonly filter: string;
  readonly clientId: string;
  readonly inflightMessages: number;
}

/** A session's queue or a group's backlog whose messages wait for a right that has gone. */
export type RightWaitInfo = { readonly messages: number } & (
  | { readonly clientId: string; readonly mountPoint: string | undefined }
  | { readonly filter: string }
);

export interface MemberInfo {
  readonly clientId: string;
  readonly mountPoint?: string | undefined;
  readonly isConnected: boolean;
  /** The member can take a message now. */
  readonly isReady: boolean;
  readonly qos: number;
  readonly queuedMessages: number;
  readonly inflightMessages: number;
}

export function groupInfo(
  filter: string,
  group: SharedGroup | undefined,
  backlog: GroupBacklog | undefined,
): GroupInfo {
  const members = group?.members.filter(({ receiver }) => !receiver.isRemote) ?? [];
  let membersConnected = 0;
  let load = 0;
  for (const { receiver } of members) {
    if (receiver.isConnected) membersConnected += 1;
    load += receiver.load;
  }
  const info = { filter, members: members.length, membersConnected, load };
  if (backlog === undefined) return info;
  const { messages, pinned, stalledSeconds, pinnedSeconds } = backlog;
  return {
    ...info,
    load: load + messages,
    waitingMessages: messages + pinned.messages,
    stalledSeconds: Math.max(stalledSeconds, pinnedSeconds),
  };
}

export function* membersOf({ members }: SharedGroup): Generator<MemberInfo, void, undefined> {
  for (const { receiver, qos } of members) {
    if (receiver.isRemote) continue;
    const { clientId, isConnected, isReady, load, inflightMessages } = receiver;
    yield {
      clientId,
      ...tenantOf(receiver),
      isConnected,
      isReady,
      qos,
      queuedMessages: load - inflightMessages,
      inflightMessages,
    };
  }
}
