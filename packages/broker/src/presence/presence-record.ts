/** The topic and the JSON of a client's presence record. The field names are those of EMQX's events. */
import type { ClientInfo } from '../hooks/hook-types.ts';
import type { MessageInit } from '../message/encode-message.ts';
import type { LeaveReason } from '../session/departure.ts';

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

/** A client identifier as part of a topic. Slashes stay, so that a rule can allow `%u/#`. */
export function topicPartOf(clientId: string): string {
  return clientId.replace(encoded, encodeURIComponent);
}

/** The client identifier that a topic below `$presence/` stands for. */
export function clientIdOf(topic: string): string {
  const part = topic.slice(presencePrefix.length);
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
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
  clientId: string,
): PresenceRecord | null {
  try {
    const record: PresenceRecord = JSON.parse(Buffer.from(payload).toString());
    if (record.clientid !== clientId || typeof record.online !== 'boolean') return null;
    const mountpoint = properties?.userProperties?.find(([name]) => name === 'mountpoint')?.[1];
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
