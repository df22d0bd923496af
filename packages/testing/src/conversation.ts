/** Decodes the packets on one connection and tracks which client it belongs to. */
import {
  decodePacket,
  encodePacket,
  FrameReader,
  type Packet,
  PacketType,
  ProtocolError,
  type ProtocolVersion,
  type PublishPacket,
} from '@godwit/protocol';
import type { PassingPacket } from './packet-filter.ts';

export type Direction = PassingPacket['direction'];

const packetBytesMax = 268_435_460;

export class Conversation {
  /** The chosen or assigned client identifier; '' until it is known. */
  clientId: string;
  version: ProtocolVersion;
  readonly #readers: Readonly<Record<Direction, FrameReader>>;
  readonly #aliases: Readonly<Record<Direction, Map<number, string>>>;
  /** Topic aliases unknown to the receiver, because the packets that set them were dropped. */
  readonly #unheard: Readonly<Record<Direction, Set<number>>>;

  constructor() {
    this.clientId = '';
    this.version = 5;
    this.#readers = {
      toBroker: new FrameReader(packetBytesMax),
      toClient: new FrameReader(packetBytesMax),
    };
    this.#aliases = { toBroker: new Map(), toClient: new Map() };
    this.#unheard = { toBroker: new Set(), toClient: new Set() };
  }

  /**
   * @param onPacket receives each complete packet with its own bytes; non-MQTT data is unchanged
   */
  read(
    direction: Direction,
    chunk: Uint8Array,
    onPacket: (passing: PassingPacket, bytes: Uint8Array) => void,
  ): void {
    const reader = this.#readers[direction];
    reader.version = this.version;
    try {
      reader.push(chunk);
      while (reader.next()) {
        const { header, start, bodyStart, end } = reader;
        let bytes: Uint8Array = new Uint8Array(reader.bytes.subarray(start, end));
        const packet = this.#decoded(bytes, header, bodyStart - start);
        let topic: string | undefined;
        if (packet?.type === PacketType.publish) {
          topic = this.#topicOf(direction, packet);
          if (this.#isUnheard(direction, packet)) {
            bytes = encodePacket({ ...packet, topic }, this.version) ?? bytes;
          }
        }
        onPacket({ clientId: this.clientId, direction, packet, topic }, bytes);
      }
      reader.detach();
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      const passing = { clientId: this.clientId, direction, packet: null, topic: undefined };
      onPacket(passing, new Uint8Array(chunk));
    }
  }

  /** A packet will not arrive; the topic alias that it sets, if any, must be set by a later one. */
  lose({ direction, packet }: PassingPacket): void {
    if (packet?.type !== PacketType.publish) return;
    const alias = packet.properties?.topicAlias;
    if (alias !== undefined) this.#unheard[direction].add(alias);
  }

  #isUnheard(direction: Direction, { properties }: PublishPacket): boolean {
    const alias = properties?.topicAlias;
    return alias !== undefined && this.#unheard[direction].delete(alias);
  }

  #decoded(bytes: Uint8Array, header: number, bodyStart: number): Packet | null {
    let packet: Packet;
    try {
      packet = decodePacket(bytes, header, bodyStart, bytes.length, this.version);
    } catch {
      return null;
    }
    if (packet.type === PacketType.connect) {
      this.version = packet.protocolVersion;
      this.clientId = packet.clientId;
    } else if (packet.type === PacketType.connack) {
      this.clientId = packet.properties?.assignedClientIdentifier ?? this.clientId;
    }
    return packet;
  }

  #topicOf(direction: Direction, { topic, properties }: PublishPacket): string {
    const alias = properties?.topicAlias;
    if (alias === undefined) return topic;
    const topics = this.#aliases[direction];
    if (topic !== '') topics.set(alias, topic);
    return topics.get(alias) ?? '';
  }
}
