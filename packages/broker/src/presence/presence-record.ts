/** The topic and the JSON of a client's presence record. The field names are those of EMQX's events. */

import { decodeUtf8 } from '@godwit/protocol/internal';
import type { ClientInfo } from '../hooks/hook-types.ts';
import type { MessageInit } from '../message/encode-message.ts';
import type { LeaveReason } from '../session/departure.ts';
import { type NamedClient, qualifiedName, splitName } from '../shares/qualified-name.ts';

/** The clients' presence records are below this prefix. */
export const presencePrefix = '$presence/';

/** Each home with presence retains this topic itself, so that its next start knows of the records. */
export const presenceMarker = '$SYS/presence';

export interface PresenceRecord {
  readonly online: boolean;
  readonly clientid: string;
  /** Absent unless an authenticator has verified it. */
  readonly username?: string | undefined;
  /**
   * Absent unless the client's listener has a mount point. It is a user property and not part of
   * the JSON, because a flow that writes whole records to a table needs a column for each field.
   */
  readonly mountpoint?: string | undefined;
  readonly ipaddress: string;
  readonly proto_ver: number;
  /** In seconds. */
  readonly keepalive: number;
  readonly clean_start: boolean;
  /** Milliseconds since 1970, like the other times. */
  readonly connected_at: number;
  /** The time of this change. */
  readonly ts: number;
  /** The attributes that the client has not merely claimed; absent if there are none. */
  readonly client_attrs?: Readonly<Record<string, string>> | undefined;
  /** Absent while the client is online, and if the broker has crashed meanwhile. */
  readonly disconnected_at?: number | undefined;
  readonly reason?: LeaveReason | undefined;
}

/** Wildcards are invalid in a topic, and some clients disconnect at a control character. */
const encoded = /[+#%\p{Cc}\p{Noncharacter_Code_Point}]/gu;

/** Ends the mount point in a topic. No encoded name has it. */
const mountPointEnd = '%/';

/** A client identifier or a qualified name as part of a topic. Slashes stay, so that a rule can allow `%u/#`. */
export function topicPartOf(name: string): string {
  const parts = splitName(name).map(part => part!.replace(encoded, encodeURIComponent));
  return parts.reverse().join(mountPointEnd);
}

/** The client identifier or qualified name that a topic below `$presence/` stands for. */
export function clientIdOf(topic: string): string {
  const part = topic.slice(presencePrefix.length);
  if (!part.includes('%')) return part;
  try {
    const [clientId, mountPoint] = part.split(mountPointEnd).reverse().map(decodeURIComponent);
    return qualifiedName(clientId, mountPoint);
  } catch {
    return part;
  }
}

export function clientOfRecord({ clientid, mountpoint }: PresenceRecord): NamedClient {
  return { clientId: clientid, mountPoint: mountpoint };
}

type RecordContent = Pick<MessageInit, 'payload' | 'properties'>;

export function encodeRecord({ mountpoint, ...fields }: PresenceRecord): RecordContent {
  const payload = Buffer.from(JSON.stringify(fields));
  if (mountpoint === undefined) return { payload };
  return { payload, properties: { userProperties: [['mountpoint', mountpoint]] } };
}

/** Returns null for a message that is no record of this client. */
export function parseRecord(
  { payload, properties }: RecordContent,
  name: string,
): PresenceRecord | null {
  try {
    const record: PresenceRecord = JSON.parse(decodeUtf8(payload, 0, payload.length));
    if (record.clientid !== splitName(name)[0] || typeof record.online !== 'boolean') return null;
    const mountpoint = properties?.userProperties?.find(([key]) => key === 'mountpoint')?.[1];
    return mountpoint === undefined ? record : { ...record, mountpoint };
  } catch {
    return null;
  }
}

export function vouchedAttributes({ attributes }: ClientInfo): PresenceRecord['client_attrs'] {
  if (!attributes) return undefined;
  const vouched = [...attributes.values()].filter(({ source }) => source !== 'client');
  if (vouched.length === 0) return undefined;
  return Object.fromEntries(vouched.map(({ path, value }) => [path, value]));
}
