/** Compares the messages that the broker acknowledged with those it sent to the bystander. */
import { PacketType, type PublishPacket } from '@godwit/protocol';
import type { EdgeObserver } from '../model/edge-observer.ts';
import { bystanderId } from './unruly-hooks.ts';

interface Tracked {
  readonly packet: PublishPacket;
  isAcknowledged: boolean;
  deliveries: number;
}

export class DeliveryCheck {
  /** Messages by their payload, which is unique. */
  readonly #messages: Map<string, Tracked> = new Map();
  readonly #fail: (fault: string) => void;

  constructor(fail: (fault: string) => void) {
    this.#fail = fail;
  }

  /** Returns the observer for a new connection. */
  watch(): EdgeObserver {
    const inFlight = new Map<number, Tracked>();
    let isBystander = false;
    return {
      received: packet => {
        if (packet.type === PacketType.connect) isBystander = packet.clientId === bystanderId;
        if (packet.type !== PacketType.publish) return;
        const text = textOf(packet);
        const tracked = this.#messages.get(text) ?? {
          packet,
          isAcknowledged: false,
          deliveries: 0,
        };
        this.#messages.set(text, tracked);
        inFlight.set(packet.packetId, tracked);
      },
      sent: packet => {
        if (packet.type === PacketType.publish && isBystander) this.#delivered(packet);
        if (packet.type !== PacketType.puback && packet.type !== PacketType.pubrec) return;
        if (packet.reasonCode < 0x80) inFlight.get(packet.packetId)!.isAcknowledged = true;
      },
      garbled: (_isSent, reason) => this.#fail(`garbled packet: ${reason}`),
      closed: () => {
        if (isBystander) this.#fail("another client's hook ended the bystander's connection");
      },
    };
  }

  /** Looks for lost messages, once nothing is in flight. */
  finish(): void {
    for (const [text, { packet, isAcknowledged, deliveries }] of this.#messages) {
      if (isAcknowledged && deliveries === 0 && packet.topic.startsWith('$app/public/')) {
        this.#fail(`acknowledged and lost: ${text}, QoS ${packet.qos}`);
      }
    }
  }

  #delivered(packet: PublishPacket): void {
    const { topic, qos, retain } = packet;
    const text = textOf(packet);
    const tracked = this.#messages.get(text);
    if (!topic.startsWith('$app/public/'))
      this.#fail(`forbidden and delivered: ${text} on ${topic}`);
    if (tracked?.packet.topic !== topic || tracked.packet.qos !== qos || retain) {
      this.#fail(`changed by a hook: ${text} on ${topic}`);
      return;
    }
    tracked.deliveries += 1;
    if (qos !== 1 && tracked.deliveries > 1) this.#fail(`delivered twice: ${text}, QoS ${qos}`);
  }
}

function textOf({ payload }: PublishPacket): string {
  return new TextDecoder().decode(payload);
}
