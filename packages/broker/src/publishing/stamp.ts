/** Adds the verified sender and the time to a message, as user properties that no client can forge. */
import type { UserProperty } from '@godwit/protocol';
import { publishedMessage } from '../hooks/hook-arguments.ts';
import type { ClientInfo } from '../hooks/hook-types.ts';
import { encodeMessage } from '../message/encode-message.ts';
import type { Message } from '../message/message.ts';
import { type StampRule, stampFields } from '../routing/topic-rules.ts';

/** The names of Mosquitto's example plugin `add-properties`, and ours for attributes. */
const stampNames = /^\$(clientid$|client_username$|timestamp$|attr\.)/;

/**
 * Returns a stamped copy of a client's message.
 * @param owner the client's verified user name
 */
export function stamped(
  message: Message,
  { fields = stampFields, attributes = [] }: StampRule,
  client: ClientInfo,
  owner: string | null,
  nowMs: number,
): Message {
  const { topic, payload, qos, retain, properties = {} } = publishedMessage(message);
  const userProperties: UserProperty[] =
    properties.userProperties?.filter(([name]) => !stampNames.test(name)) ?? [];
  if (fields.includes('clientId')) userProperties.push(['$clientid', client.clientId]);
  if (fields.includes('username') && owner !== null)
    userProperties.push(['$client_username', owner]);
  if (fields.includes('time')) userProperties.push(['$timestamp', `${Math.floor(nowMs)}`]);
  for (const path of attributes) {
    const value = client.attributes?.vouched(path);
    if (value !== undefined) userProperties.push([`$attr.${path}`, value]);
  }
  const copy = encodeMessage(
    { topic, payload, qos, retain, properties: { ...properties, userProperties } },
    message.publisher,
  );
  copy.expiresAtMs = message.expiresAtMs;
  copy.account = message.account;
  return copy;
}
