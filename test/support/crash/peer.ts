/**
 * A complete, conforming MQTT client for the crash test. Its session state outlives its connections
 * in both directions, as if it had its own disk. It reports acknowledgements, received messages,
 * and answers that no broker may give.
 */
import { type Packet, PacketType, type QoS, ReasonCode } from '@godwit/protocol';
import { InboundFlow } from './inbound-flow.ts';
import { OutboundFlow, type Outgoing } from './outbound-flow.ts';
import type { PeerOptions } from './peer-options.ts';
import { Wire } from './wire.ts';

/** A SUBSCRIBE, or an UNSUBSCRIBE when `qos` is null; sent again until it is answered. */
interface Request {
  readonly filter: string;
  readonly qos: QoS | null;
  packetId: number;
  readonly onAnswer: () => void;
}

const never = 0xffff_ffff;
/** First packet identifier for requests, above those of {@link OutboundFlow}. */
const requestIdMin = 60_000;

export class Peer {
  readonly options: PeerOptions;
  /** Filters that were granted and not unsubscribed. */
  readonly granted = new Map<string, QoS>();
  readonly #outbound: OutboundFlow;
  readonly #inbound: InboundFlow;
  #requests: Request[] = [];
  #wire: Wire | null = null;
  #isOnline = false;
  #nextRequestId = requestIdMin;

  constructor(options: PeerOptions) {
    this.options = options;
    const send = (packet: Packet): void => this.#wire?.send(packet);
    this.#outbound = new OutboundFlow(options, send);
    this.#inbound = new InboundFlow(options, send);
  }

  get isOnline(): boolean {
    return this.#isOnline;
  }

  /** Whether all requests are answered and the broker owes no PUBREL. */
  get isIdle(): boolean {
    return this.#outbound.isIdle && this.#inbound.isIdle && this.#requests.length === 0;
  }

  /** Resolves with Session Present, or with null if the connection closes before CONNACK. */
  connect(port: number, options: { cleanStart?: boolean } = {}): Promise<boolean | null> {
    this.cut();
    const { promise, resolve } = Promise.withResolvers<boolean | null>();
    const cleanStart = options.cleanStart ?? this.options.expirySeconds === 0;
    const wire = new Wire(
      port,
      this.options.version,
      packet => {
        if (this.#wire !== wire) return;
        if (packet.type !== PacketType.connack) this.#receive(packet);
        else if (packet.reasonCode === 0) resolve(this.#connected(packet.sessionPresent));
        else this.options.faults.add('refused', `${this.#name}: CONNACK ${packet.reasonCode}`);
        if (packet.type === PacketType.pubrec && this.options.reconnects?.())
          void this.connect(port);
      },
      () => {
        if (this.#wire === wire) this.#wire = null;
        if (this.#wire === null) this.#lost();
        resolve(null);
      },
    );
    this.#wire = wire;
    wire.send(this.#connectPacket(cleanStart));
    return promise;
  }

  /** Publishes now or when the window and a connection allow. */
  publish(message: Outgoing): void {
    this.#outbound.add(message);
  }

  subscribe(filter: string, qos: QoS, onAnswer: () => void): void {
    this.#request({ filter, qos, packetId: 0, onAnswer });
  }

  unsubscribe(filter: string, onAnswer: () => void): void {
    this.#request({ filter, qos: null, packetId: 0, onAnswer });
  }

  /** Breaks the connection without DISCONNECT. */
  cut(): void {
    this.#wire?.cut();
    this.#wire = null;
    this.#lost();
  }

  /** Leaves with DISCONNECT, that is, without its will. */
  leave(): void {
    this.#wire?.send({ type: PacketType.disconnect, reasonCode: 0 });
    this.#isOnline = false;
  }

  get #name(): string {
    return this.options.clientId;
  }

  #connectPacket(cleanStart: boolean): Packet {
    const { clientId, version, expirySeconds, will } = this.options;
    const expiry = { sessionExpiryInterval: expirySeconds };
    return {
      type: PacketType.connect,
      protocolVersion: version,
      cleanStart,
      keepAlive: 0,
      clientId,
      ...(version === 5 && { properties: expiry }),
      ...(will !== undefined && {
        will: {
          topic: will.topic,
          payload: will.payload,
          qos: 2,
          retain: false,
          properties: { willDelayInterval: will.delaySeconds },
        },
      }),
    };
  }

  #connected(isPresent: boolean): boolean {
    this.#isOnline = true;
    const { faults, expirySeconds } = this.options;
    // A session that can expire is checked by the caller instead.
    if (!isPresent && this.granted.size > 0 && isEndless(expirySeconds)) {
      faults.add('session lost', `${this.#name} had ${[...this.granted.keys()].join(', ')}`);
    }
    if (!isPresent) this.#forget();
    this.#outbound.connected();
    this.#inbound.connected();
    for (const request of this.#requests) this.#ask(request);
    return isPresent;
  }

  /** Drops the session state after the broker has lost it, and subscribes again. */
  #forget(): void {
    this.#outbound.forget();
    this.#inbound.forget();
    for (const [filter, qos] of this.granted) this.subscribe(filter, qos, () => {});
    this.granted.clear();
  }

  #lost(): void {
    this.#isOnline = false;
    this.#outbound.disconnected();
    this.#inbound.disconnected();
  }

  #request(request: Request): void {
    this.#requests.push(request);
    if (this.#isOnline) this.#ask(request);
  }

  #ask(request: Request): void {
    const { filter, qos } = request;
    this.#nextRequestId = this.#nextRequestId === 65_535 ? requestIdMin : this.#nextRequestId + 1;
    request.packetId = this.#nextRequestId;
    const { packetId } = request;
    if (qos === null) {
      this.#wire!.send({ type: PacketType.unsubscribe, packetId, filters: [filter] });
      return;
    }
    const options = { noLocal: false, retainAsPublished: false, retainHandling: 0 } as const;
    const subscriptions = [{ filter, qos, ...options }];
    this.#wire!.send({ type: PacketType.subscribe, packetId, subscriptions });
  }

  #answered(packetId: number): void {
    const index = this.#requests.findIndex(request => request.packetId === packetId);
    if (index === -1) return;
    const [{ filter, qos, onAnswer }] = this.#requests.splice(index, 1);
    if (qos === null) this.granted.delete(filter);
    else this.granted.set(filter, qos);
    onAnswer();
  }

  #receive(packet: Packet): void {
    switch (packet.type) {
      case PacketType.publish:
      case PacketType.pubrel:
        this.#inbound.receive(packet);
        break;
      case PacketType.puback:
      case PacketType.pubrec:
      case PacketType.pubcomp:
        this.#outbound.receive(packet);
        break;
      case PacketType.suback:
        if (packet.reasonCodes[0] >= 0x80) {
          this.options.faults.add('refused', `${this.#name}: SUBACK ${packet.reasonCodes[0]}`);
        } else this.#answered(packet.packetId);
        break;
      case PacketType.unsuback:
        this.#answered(packet.packetId);
        break;
      case PacketType.disconnect:
        if (packet.reasonCode !== ReasonCode.serverShuttingDown) {
          this.options.faults.add('refused', `${this.#name}: DISCONNECT ${packet.reasonCode}`);
        }
        break;
      default:
        break;
    }
  }
}

function isEndless(expirySeconds: number): boolean {
  return expirySeconds === never;
}

/** Seconds of a session that does not expire. */
export const endless = never;
