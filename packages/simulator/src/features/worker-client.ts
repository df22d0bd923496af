/** A worker of shared subscriptions, or a publisher of their jobs, in either version of MQTT. */
import {
  decodePacket,
  encodePacket,
  FrameReader,
  type Packet,
  PacketType,
  type PublishPacket,
  type QoS,
} from '@godwit/protocol';
import type { ByteStream } from '@godwit/transport';

export interface WorkerKind {
  readonly clientId: string;
  readonly version: 4 | 5;
  readonly isStored: boolean;
  readonly keepAlive?: number;
  readonly receiveMaximum?: number | undefined;
  readonly maximumPacketSize?: number | undefined;
}

export class WorkerClient {
  readonly kind: WorkerKind;
  isConnected = false;
  connections = 0;
  /** The filters that this connection has had a SUBACK for, and has not unsubscribed from. */
  readonly subscribed: Set<string> = new Set();
  /** The messages that this connection has not acknowledged, oldest first. */
  readonly held: PublishPacket[] = [];
  onConnected: () => void = () => {};
  onMessage: (packet: PublishPacket) => void = () => {};
  /** The broker has accepted the message with this packet identifier. */
  onAccepted: (packetId: number) => void = () => {};
  /** The number of this connection's UNSUBSCRIBE packets that have no answer yet. */
  openUnsubscribes = 0;
  /** The number of this connection's PUBLISH packets that have no answer yet. */
  openPublishes = 0;
  #stream: ByteStream | null = null;
  readonly #requested = new Map<number, string>();
  #lastId = 0;

  constructor(kind: WorkerKind) {
    this.kind = kind;
  }

  get hasStream(): boolean {
    return this.#stream !== null;
  }

  connect(stream: ByteStream): void {
    const { clientId, version, isStored, receiveMaximum, maximumPacketSize } = this.kind;
    const reader = new FrameReader(1 << 20);
    this.#stream = stream;
    this.connections += 1;
    stream.open({
      onData: chunk => {
        reader.push(chunk.slice());
        while (this.#stream === stream && reader.next()) {
          const { bytes, header, bodyStart, end } = reader;
          this.#onPacket(decodePacket(bytes, header, bodyStart, end, version));
        }
      },
      onEnd: () => stream.destroy(),
      onDrain: () => {},
      onClose: () => {
        if (this.#stream === stream) this.cut();
      },
    });
    const sessionExpiryInterval = isStored ? 0xffffffff : 0;
    const properties = { sessionExpiryInterval, receiveMaximum, maximumPacketSize };
    this.send({
      type: PacketType.connect,
      protocolVersion: version,
      clientId,
      keepAlive: this.kind.keepAlive ?? 0,
      cleanStart: !isStored,
      properties: version === 5 ? properties : undefined,
    });
  }

  send(packet: Packet): void {
    if (packet.type === PacketType.publish) this.openPublishes += 1;
    this.#stream?.write(encodePacket(packet, this.kind.version)!);
  }

  subscribe(filter: string, qos: QoS): void {
    const options = { noLocal: false, retainAsPublished: false, retainHandling: 0 } as const;
    this.#lastId += 1;
    this.#requested.set(this.#lastId, filter);
    const subscriptions = [{ filter, qos, ...options }];
    this.send({ type: PacketType.subscribe, packetId: this.#lastId, subscriptions });
  }

  unsubscribe(filter: string): void {
    this.#lastId += 1;
    this.subscribed.delete(filter);
    this.openUnsubscribes += 1;
    this.send({ type: PacketType.unsubscribe, packetId: this.#lastId, filters: [filter] });
  }

  /** Acknowledges the oldest held message. */
  acknowledge(): void {
    const { qos, packetId } = this.held.shift()!;
    this.send({ type: qos === 1 ? PacketType.puback : PacketType.pubrec, packetId, reasonCode: 0 });
  }

  cut(): void {
    const stream = this.#stream;
    this.#stream = null;
    this.isConnected = false;
    this.held.length = 0;
    this.openUnsubscribes = 0;
    this.openPublishes = 0;
    this.subscribed.clear();
    stream?.destroy();
  }

  #onPacket(packet: Packet): void {
    if (packet.type === PacketType.publish) {
      this.held.push(packet);
      this.onMessage(packet);
    } else if (packet.type === PacketType.connack && packet.reasonCode === 0) {
      this.isConnected = true;
      this.onConnected();
    } else if (packet.type === PacketType.suback) {
      if (packet.reasonCodes[0] >= 0x80) this.cut();
      else this.subscribed.add(this.#requested.get(packet.packetId)!);
    } else if (packet.type === PacketType.unsuback) this.openUnsubscribes -= 1;
    else if (packet.type === PacketType.pubrel) {
      this.send({ type: PacketType.pubcomp, packetId: packet.packetId, reasonCode: 0 });
    } else if (packet.type === PacketType.puback || packet.type === PacketType.pubrec) {
      const { packetId, reasonCode } = packet;
      this.openPublishes -= 1;
      if (reasonCode < 0x80) this.onAccepted(packetId);
      if (reasonCode < 0x80 && packet.type === PacketType.pubrec)
        this.send({ type: PacketType.pubrel, packetId, reasonCode: 0 });
    }
  }
}
