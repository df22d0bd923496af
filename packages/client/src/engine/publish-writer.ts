/** Writes messages to one connection, with its topic aliases and within its server's limits. */

import { MqttError } from '../errors.ts';
import type { Publication } from '../journal/publication.ts';
import { topicAliasesMax } from '../limits.ts';
import { expiredMark } from '../message/lifetime.ts';
import { notSupported } from '../server-settings.ts';
import type { Session } from './session.ts';

/**
 * Sends a message. See {@link Connection.send} for `onTaken`.
 * @returns the error if the message was not sent
 * @throws RangeError if the message cannot be encoded
 */
export type PublishWriter = (
  publication: Publication,
  onTaken?: () => void,
) => MqttError | undefined;

export function publishWriter(session: Session): PublishWriter {
  const connection = session.connection!;
  const server = session.server!;
  const aliasesMax =
    session.settings.outbound === 'off' ? 0 : Math.min(server.topicAliasMaximum, topicAliasesMax);
  /** The alias of each topic. 0 marks a topic used once; its second use assigns an alias. */
  const aliases = new Map<string, number>();
  let lastAlias = 0;
  return ({ packet, expiresAt }, onTaken) => {
    const { topic } = packet;
    // [MQTT-3.2.2-11] [MQTT-3.2.2-14]
    if (packet.qos > server.maximumQoS) return notSupported(`QoS ${packet.qos}`);
    if (packet.retain && !server.retainAvailable) return notSupported('retained messages');
    let plain = packet;
    if (expiresAt < Infinity) {
      // A message that expired in flight is resent with 1 second left.
      const leftMs = expiresAt - session.clock.monotonicMs();
      const messageExpiryInterval = Math.ceil(Math.max(1, leftMs) / 1000);
      const properties = { ...packet.properties, messageExpiryInterval };
      if (leftMs < 0 && properties.responseTopic)
        properties.userProperties = [...(properties.userProperties ?? []), [expiredMark, '']];
      plain = { ...packet, properties };
    }
    const known = aliases.get(topic);
    const isNew = known === 0 && lastAlias < aliasesMax;
    const topicAlias = isNew ? lastAlias + 1 : known;
    if (topicAlias) {
      // [MQTT-3.3.2-12] The first use of an alias includes the topic.
      const properties = { ...plain.properties, topicAlias };
      if (connection.send({ ...plain, topic: isNew ? topic : '', properties }, onTaken)) {
        aliases.set(topic, topicAlias);
        lastAlias = Math.max(lastAlias, topicAlias);
        return undefined;
      }
    } else if (aliasesMax > 0 && known === undefined) {
      // With this many topics the aliases may be stale, so start over.
      if (aliases.size > aliasesMax * 2) {
        aliases.clear();
        lastAlias = 0;
      }
      aliases.set(topic, 0);
    }
    return connection.send(plain, onTaken) ? undefined : new MqttError('packet-too-large');
  };
}
