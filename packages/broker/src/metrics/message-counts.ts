/** Counts messages and payload bytes by MQTT version and QoS, with two additions per message. */
import type { ProtocolVersion, QoS } from '@godwit/protocol';

/** The counts for one version and QoS. */
export interface MessageCount {
  readonly version: ProtocolVersion;
  readonly qos: QoS;
  readonly messages: number;
  readonly payloadBytes: number;
}

const versions = [3, 4, 5] as const;
const qosLevels = [0, 1, 2] as const;

export class MessageCounts {
  readonly #messages: Float64Array;
  readonly #payloadBytes: Float64Array;

  constructor() {
    this.#messages = new Float64Array(versions.length * qosLevels.length);
    this.#payloadBytes = new Float64Array(versions.length * qosLevels.length);
  }

  add(version: ProtocolVersion, qos: QoS, messages: number, payloadBytes: number): void {
    const at = (version - 3) * 3 + qos;
    this.#messages[at] += messages;
    this.#payloadBytes[at] += payloadBytes;
  }

  list(): readonly MessageCount[] {
    return versions.flatMap((version, row) =>
      qosLevels.map(qos => {
        const at = row * 3 + qos;
        const [messages, payloadBytes] = [this.#messages[at], this.#payloadBytes[at]];
        return { version, qos, messages, payloadBytes };
      }),
    );
  }
}
