/** An MQTT 5.0 client that is light enough for a million visits. It acknowledges each message. */
import { connect, type Socket } from 'node:net';
import { decodePacket, encodePacket, FrameReader, type Packet, PacketType } from '@godwit/protocol';
import { deviceState } from '../../../test/support/sleeping-fleet.ts';

const patienceMs = 600_000;
const subscriptionOptions = {
  qos: 1,
  noLocal: false,
  retainAsPublished: false,
  retainHandling: 0,
} as const;
let dialled = 0;

export class Device {
  readonly #name: string;
  readonly #socket: Socket;
  readonly #packets: Packet[] = [];
  #wake: () => void = () => {};

  constructor(port: number, name: string) {
    // One address would run out of ports.
    const localAddress = `127.1.0.${1 + (dialled++ % 250)}`;
    const socket = connect({ host: '127.0.0.1', port, localAddress, noDelay: true });
    const reader = new FrameReader(65_536);
    socket.setTimeout(patienceMs, () => socket.destroy());
    socket.on('error', () => {}).on('close', () => this.#wake());
    socket.on('data', (chunk: Buffer) => {
      reader.push(chunk);
      while (reader.next()) {
        const { bytes, header, bodyStart, end } = reader;
        this.#packets.push(decodePacket(bytes, header, bodyStart, end, 5));
      }
      this.#wake();
    });
    this.#name = name;
    this.#socket = socket;
  }

  /** Opens or resumes a persistent session. @returns the reason code of CONNACK */
  async connect(password?: string, sessionExpiryInterval: number = 0xffffffff): Promise<number> {
    this.#send({
      ...{ type: PacketType.connect, protocolVersion: 5, clientId: this.#name },
      ...{ cleanStart: false, keepAlive: 0, properties: { sessionExpiryInterval } },
      ...(password !== undefined && { username: this.#name, password: Buffer.from(password) }),
    });
    return (await this.#next(PacketType.connack)).reasonCode;
  }

  /** Subscribes and retains its state, as a device does at its first visit. */
  async enrol(filters: readonly string[]): Promise<void> {
    const subscriptions = filters.map(filter => ({ filter, ...subscriptionOptions }));
    this.#send({ type: PacketType.subscribe, packetId: 1, subscriptions });
    this.#check(...(await this.#next(PacketType.suback)).reasonCodes);
    const { topic, payload } = deviceState(this.#name);
    await this.publish(topic, payload, true);
  }

  async publish(topic: string, payload: Uint8Array, retain: boolean = false): Promise<void> {
    this.#send({
      type: PacketType.publish,
      topic,
      payload,
      retain,
      qos: 1,
      packetId: 2,
      dup: false,
    });
    this.#check((await this.#next(PacketType.puback)).reasonCode ?? 0);
  }

  /** @throws Error unless the next packet is a message with this payload */
  async receive(expected: Buffer): Promise<void> {
    const { payload, packetId } = await this.#next(PacketType.publish);
    if (!expected.equals(payload)) throw new Error(`${this.#name} got the message "${payload}"`);
    this.#send({ type: PacketType.puback, packetId, reasonCode: 0 });
  }

  async ping(): Promise<void> {
    this.#send({ type: PacketType.pingreq });
    await this.#next(PacketType.pingresp);
  }

  /** Disconnects, and waits until the broker has closed the connection. */
  async leave(): Promise<void> {
    this.#send({ type: PacketType.disconnect, reasonCode: 0 });
    while (!this.#socket.destroyed) await this.#change();
  }

  #send(packet: Packet): void {
    this.#socket.write(encodePacket(packet, 5)!);
  }

  #check(...reasonCodes: readonly number[]): void {
    if (reasonCodes.some(code => code >= 0x80))
      throw new Error(`${this.#name} was refused with ${reasonCodes}`);
  }

  #change(): Promise<void> {
    return new Promise(resolve => {
      this.#wake = resolve;
    });
  }

  async #next<Type extends Packet['type']>(type: Type): Promise<Packet & { type: Type }> {
    while (this.#packets.length === 0 && !this.#socket.destroyed) await this.#change();
    const packet = this.#packets.shift();
    if (packet?.type === type) return packet as Packet & { type: Type };
    throw new Error(
      `${this.#name} expected a packet of type ${type}, not ${JSON.stringify(packet)}`,
    );
  }
}

/** Calls `visit` for each index from `start` to before `end`, with up to `width` calls at once. */
export async function visitAll(
  start: number,
  end: number,
  width: number,
  visit: (index: number) => Promise<void>,
): Promise<void> {
  let next = start;
  const visitInTurn = async (): Promise<void> => {
    while (next < end) await visit(next++);
  };
  await Promise.all(Array.from({ length: width }, visitInTurn));
}
