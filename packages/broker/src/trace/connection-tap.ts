/** Observes the packets of one connection in both directions, without changing them. */
import {
  decodePacket,
  FrameReader,
  type Packet,
  PacketType,
  type ProtocolVersion,
} from '@godwit/protocol';
import type { Connection } from '../connection/connection.ts';
import type { PacketTap } from '../connection/sending-side.ts';
import { hookClient } from '../hooks/hook-arguments.ts';
import type { ClientInfo } from '../hooks/hook-types.ts';
import { hasVariables } from '../routing/mount-point.ts';
import { packetFields } from './packet-text.ts';
import type { ObservedConnection, TracedPacket, TracedSubject } from './trace-types.ts';

type Direction = TracedPacket['direction'];

/** The tracer as a tap sees it. */
export interface TapOwner {
  onFrame(connection: ObservedConnection, direction: Direction, frame: FrameReader): void;
  /** At least one trace needs decoded packets. */
  readonly isShowing: boolean;
  show(subject: TracedSubject, describe: () => TracedPacket): void;
}

const packetBytesMax = 268_435_460;
const nothing = new Uint8Array(0);

export class ConnectionTap implements ObservedConnection, PacketTap {
  readonly #connection: Connection;
  readonly #owner: TapOwner;
  readonly #sent: FrameReader;
  /** Bytes queued before tracing began. They are not parsed, because they may start inside a packet. */
  #bytesToSkip: number;
  /** The Topic Aliases that were set since the tap was attached. */
  readonly #topics: Readonly<Record<Direction, Map<number, string>>>;
  /** The CONNECT of a client whose tenant is not known yet. */
  #connect: readonly [TracedSubject, TracedPacket] | null = null;

  constructor(connection: Connection, owner: TapOwner) {
    this.#connection = connection;
    this.#owner = owner;
    this.#sent = new FrameReader(packetBytesMax);
    this.#bytesToSkip = connection.outbox.untappedBytes;
    this.#topics = { received: new Map(), sent: new Map() };
  }

  get client(): ClientInfo {
    return hookClient(this.#connection.client);
  }

  get version(): ProtocolVersion {
    return this.#connection.version;
  }

  /** Observes an incoming packet before it is handled. */
  received(frame: FrameReader): void {
    this.#see('received', frame);
  }

  /** Observes outgoing bytes. A packet may span several calls. */
  sent(bytes: Uint8Array): void {
    const reader = this.#sent;
    reader.version = this.#connection.version;
    const skipped = Math.min(this.#bytesToSkip, bytes.length);
    this.#bytesToSkip -= skipped;
    reader.push(bytes.subarray(skipped));
    while (reader.next()) this.#see('sent', reader);
    // Otherwise the reader would keep its last packet, however large, until the next one.
    reader.release();
    reader.bytes = nothing;
  }

  #see(direction: Direction, frame: FrameReader): void {
    this.#owner.onFrame(this, direction, frame);
    if (this.#owner.isShowing) this.#show(direction, frame);
  }

  #show(direction: Direction, { bytes, header, bodyStart: start, end }: FrameReader): void {
    const { client, version } = this.#connection;
    const { remoteAddress: address } = client;
    let packet: Packet | null = null;
    try {
      const isConnect = header >> 4 === PacketType.connect;
      packet = decodePacket(bytes, header, start, end, isConnect ? 5 : version);
    } catch {
      // The packet is shown as undecodable.
    }
    const who = packet?.type === PacketType.connect ? packet : client;
    const { clientId, username } = who;
    const topic = packet?.type === PacketType.publish ? this.#topic(direction, packet) : undefined;
    const mountPoint = hasVariables(this.#connection.mountPoint)
      ? undefined
      : this.#connection.mountPoint;
    const subject = { clientId, username, address, topic, mountPoint };
    const describe = (): TracedPacket => {
      const fields =
        packet === null
          ? { type: 'undecodable', header, bytes: end - start }
          : { ...packetFields(packet), ...(topic !== undefined && { topic }) };
      return { clientId, ...(mountPoint && { mountPoint }), address, direction, packet: fields };
    };
    if (mountPoint !== undefined) this.#repeatConnect(mountPoint);
    else if (who === packet) this.#connect = [subject, describe()];
    this.#owner.show(subject, describe);
  }

  #repeatConnect(mountPoint: string): void {
    if (this.#connect === null) return;
    const [subject, packet] = this.#connect;
    this.#connect = null;
    this.#owner.show({ ...subject, mountPoint, isRepeat: true }, () => ({ ...packet, mountPoint }));
  }

  #topic(direction: Direction, packet: Packet & { type: typeof PacketType.publish }): string {
    const alias = packet.properties?.topicAlias;
    if (alias === undefined) return packet.topic;
    const topics = this.#topics[direction];
    if (packet.topic !== '') topics.set(alias, packet.topic);
    return topics.get(alias) ?? '';
  }
}
