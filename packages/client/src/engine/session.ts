/**
 * What the parts of a client share: what they go by, the connection of the moment, how far the
 * client's life has come, and what was begun with the server and is not finished.
 */

import type {
  ClientPacket,
  ConnectPacket,
  ProtocolVersion,
  PublishPacket,
  ServerPacket,
  SubscribePacket,
  UnsubscribePacket,
} from '@godwit/protocol/client';
import { type Clock, type Random, systemRandom } from '@godwit/runtime';
import { connectPacket } from '../connect-packet.ts';
import { MqttError } from '../errors.ts';
import type { Journal } from '../journal/journal.ts';
import type { ClientOptions } from '../options.ts';
import { defaultClock } from '../page-clock.ts';
import { type Settings, settings } from '../settings.ts';
import type { Link } from './link.ts';
import type { ServerSettings } from './server-settings.ts';

const idsMax = 65_535;

/** A message of QoS 1 or 2, a SUBSCRIBE or an UNSUBSCRIBE. */
export interface Exchange {
  /** Its packet identifier is set while the exchange is open. */
  readonly packet: PublishPacket | SubscribePacket | UnsubscribePacket;
}

/**
 * The hooks of the MQTT.js entry. A session with an adapter is lenient: it accepts Session Present
 * after a clean start, and skips oversized messages in MQTT 5.0 too.
 */
export interface Adapter {
  onSend(packet: ClientPacket): void;
  onReceive(packet: ServerPacket): void;
  /** Subscribes again, because the server may have lost the session. */
  renew(): void;
}

export class Session {
  declare settings: Settings;
  declare readonly clock: Clock;
  declare readonly random: Random;
  declare version: ProtocolVersion;
  /** Messages of QoS 1 and 2 that the server may send unacknowledged. */
  declare receiveMaximum: number;
  /** CONNECT of the next connection, but for the credentials. */
  declare connect: ConnectPacket;
  connection: Link | undefined;
  /** What was agreed upon last. */
  server: ServerSettings | undefined;
  /** Told of what happens, once the session's store is open, if it has one. */
  journal: Journal | undefined;
  /** `close` was called: nothing new begins, what is under way may still be finished. */
  isClosing = false;
  /** Why nothing can be sent any longer; set before the connection is quite gone. */
  ended: MqttError | undefined;
  /** By packet identifier, in the order in which they were sent. */
  readonly open: Map<number, Exchange> = new Map();
  /** The consumers that are full and want reading to pause. */
  readonly backlogs: Set<object> = new Set();
  declare adapter: Adapter | undefined;
  #lastId = 0;

  /** @throws as `createClient` */
  constructor(options: ClientOptions) {
    const { clock = defaultClock(), random = systemRandom } = options;

    this.clock = clock;
    this.random = random;
    this.configure(options);
  }

  /** Sets the options for the next connection. @throws the same errors as `createClient` */
  configure(options: ClientOptions): void {
    this.settings = settings(options);
    this.connect = connectPacket(options, this.random);
    this.version = this.connect.protocolVersion;
    this.receiveMaximum = this.connect.properties?.receiveMaximum ?? 65_535;
  }

  /** Why nothing new may begin, if so. */
  get obstacle(): MqttError | undefined {
    return this.ended ?? (this.isClosing ? new MqttError('closed') : undefined);
  }

  /** Whether a packet identifier is free. */
  get hasRoom(): boolean {
    return this.open.size < idsMax;
  }

  /** The next connection goes on with the session that the server knows by this name. */
  goOn(clientId: string): void {
    // what begins with Clean Session in 3.x ends with its connection
    const startsAfresh = this.version < 5 || this.settings.session?.cleanStart === true;
    const cleanStart = this.connect.cleanStart && startsAfresh;
    this.connect = { ...this.connect, clientId, cleanStart };
  }

  /** Calls once what happened so far is stored; at once if it is, or there is no store. */
  whenStored(call: () => void): void {
    if (this.journal) this.journal.whenStored(call);
    else call();
  }

  /** [MQTT-2.2.1-3] [MQTT-2.2.1-4] with the next identifier in turn that is free. */
  begin(exchange: Exchange): void {
    do this.#lastId = (this.#lastId % idsMax) + 1;
    while (this.open.has(this.#lastId));
    exchange.packet.packetId = this.#lastId;
    this.open.set(this.#lastId, exchange);
    this.connection?.throttle();
  }

  /** Records whether `consumer` wants reading to pause. */
  setBacklog(consumer: object, isFull: boolean): void {
    if (isFull) this.backlogs.add(consumer);
    else this.backlogs.delete(consumer);
    this.connection?.throttle();
  }

  /** Goes on with one that an earlier process has begun. */
  restore(exchange: Exchange): void {
    this.#lastId = exchange.packet.packetId;
    this.open.set(this.#lastId, exchange);
  }

  end({ packet }: Exchange): void {
    this.open.delete(packet.packetId);
    packet.packetId = 0;
  }
}
