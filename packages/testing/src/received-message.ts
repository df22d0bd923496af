/** A message that the broker has accepted, as tests look at it. */
import type { PublishedMessage } from '@godwit/broker';
import type { PublishProperties, QoS } from '@godwit/protocol';

export class ReceivedMessage {
  readonly topic: string;
  readonly payload: Uint8Array;
  readonly qos: QoS;
  readonly retain: boolean;
  /** The MQTT 5.0 properties; empty if there are none. */
  readonly properties: PublishProperties;
  /** The publisher; undefined for the will of a disconnected client. */
  readonly clientId: string | undefined;

  constructor(message: PublishedMessage, clientId: string | undefined) {
    this.topic = message.topic;
    this.payload = new Uint8Array(message.payload);
    this.qos = message.qos;
    this.retain = message.retain;
    this.properties = message.properties ?? {};
    this.clientId = clientId;
  }

  text(): string {
    return new TextDecoder().decode(this.payload);
  }

  /** @throws SyntaxError when the payload is no JSON */
  json(): unknown {
    return JSON.parse(this.text());
  }
}
