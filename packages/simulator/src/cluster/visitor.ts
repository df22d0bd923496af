/** A small MQTT 5 client for the takeover simulation. It finishes QoS 2 exchanges across brokers. */
import type { Broker } from '@godwit/broker';
import { decodePacket, encodePacket, FrameReader, type Packet, PacketType } from '@godwit/protocol';
import type { Clock } from '@godwit/runtime';
import { type ByteStream, memoryPair } from '@godwit/transport';

export class Visitor {
  /** Payloads that were handed to the application, and own ones that were acknowledged. */
  readonly received: string[] = [];
  readonly acknowledged: string[] = [];
  subscriptions = 0;
  readonly #clock: Clock;
  readonly #clientId: string;
  readonly #sent: string[] = [];
  readonly #unreleased = new Set<number>();
  #stream: ByteStream | null = null;

  /** @param clientId names a durable session; empty for a session that ends with its connection */
  constructor(clock: Clock, clientId = '') {
    this.#clock = clock;
    this.#clientId = clientId;
  }

  connect(broker: Broker): this {
    this.leave();
    const [near, far] = memoryPair(call => this.#clock.defer(call));
    const reader = new FrameReader(1024 * 1024);
    reader.version = 5;
    this.#stream = near;
    broker.accept(far);
    near.open({
      onData: chunk => {
        reader.push(chunk);
        while (reader.next())
          this.#receive(decodePacket(reader.bytes, reader.header, reader.bodyStart, reader.end, 5));
      },
      onEnd: () => near.end(),
      onDrain() {},
      onClose() {},
    });
    const clientId = this.#clientId;
    const properties = { sessionExpiryInterval: clientId === '' ? 0 : 3600 };
    this.#send({
      type: PacketType.connect,
      protocolVersion: 5,
      cleanStart: false,
      keepAlive: 0,
      clientId,
      properties,
    });
    return this;
  }

  subscribe(filter: string): void {
    const options = {
      qos: 2,
      noLocal: false,
      retainAsPublished: false,
      retainHandling: 0,
    } as const;
    this.#send({
      type: PacketType.subscribe,
      packetId: 1,
      subscriptions: [{ filter, ...options }],
    });
  }

  publish(topic: string, text: string, paddingBytes = 0): void {
    const packetId = this.#sent.push(text);
    const payload = Buffer.from(text.padEnd(paddingBytes));
    this.#send({
      type: PacketType.publish,
      topic,
      payload,
      packetId,
      qos: 2,
      dup: false,
      retain: false,
    });
  }

  leave(): void {
    this.#stream?.destroy();
  }

  #receive(packet: Packet): void {
    const packetId = ('packetId' in packet && packet.packetId) || 0;
    if (packet.type === PacketType.suback) this.subscriptions += 1;
    else if (packet.type === PacketType.publish) {
      if (!this.#unreleased.has(packetId))
        this.received.push(Buffer.from(packet.payload).toString().trim());
      this.#unreleased.add(packetId);
      this.#send({ type: PacketType.pubrec, packetId, reasonCode: 0 });
    } else if (packet.type === PacketType.pubrel) {
      this.#unreleased.delete(packetId);
      this.#send({ type: PacketType.pubcomp, packetId, reasonCode: 0 });
    } else if (packet.type === PacketType.pubrec && packet.reasonCode < 0x80) {
      this.acknowledged.push(this.#sent[packetId - 1]);
      this.#send({ type: PacketType.pubrel, packetId, reasonCode: 0 });
    }
  }

  #send(packet: Packet): void {
    this.#stream?.write(encodePacket(packet, 5)!);
  }
}
