/** A client of MQTT 5 that sends prepared packets, and only counts and acknowledges those that it gets. */
import { randomUUID } from 'node:crypto';
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { FrameReader, PacketType } from '@godwit/protocol';
import type { Fixture } from '@godwit/testkit/fixture';
import { generate, type IPublishPacket, type Packet } from 'mqtt-packet';
import { createWebSocketStream, WebSocket } from 'ws';

export interface Login {
  readonly username?: string;
  readonly password?: string;
}

export interface PumpOptions extends Login {
  readonly isWebSocket?: boolean;
  readonly isLasting?: boolean;
  /** Writes each packet by itself, as a WebSocket does with its frames. */
  readonly writesSingly?: boolean;
}

/** Packets that are written at once. */
export interface Chunk {
  readonly bytes: Buffer;
  readonly packets: readonly Buffer[];
}

const silenceMs = 10_000;
const encode = (packet: Packet): Buffer => generate(packet, { protocolVersion: 5 });

/** The topic of one of 20,000 devices. */
export const topicOf = (n: number): string => `site/${n % 50}/dev-${n % 20_000}/state`;
export const readingOf = (n: number): string =>
  JSON.stringify({ id: n, temp: 18 + (n % 89) / 8, hum: 35 + (n % 41), ok: true, ts: 1.8e9 + n });

/** Encodes `count` messages in chunks of `window`. By default they are the devices' readings with QoS 0. */
export function chunksOf(
  count: number,
  window: number,
  fields: (n: number) => Partial<IPublishPacket> = () => ({}),
): Chunk[] {
  const flags = { cmd: 'publish', qos: 0, dup: false, retain: false } as const;
  const packetOf = (n: number): Buffer =>
    encode({
      ...flags,
      topic: topicOf(n),
      payload: readingOf(n),
      messageId: 1 + (n % window),
      ...fields(n),
    });
  return Array.from({ length: count / window }, (_, at) => {
    const packets = Array.from({ length: window }, (_, i) => packetOf(at * window + i));
    return { bytes: Buffer.concat(packets), packets };
  });
}

export class Pump {
  readonly #stream: Duplex;
  readonly #writesSingly: boolean;
  /** The packets that have come, by type. */
  readonly #counts = new Float64Array(16);
  #onChange = (): void => {};

  private constructor(stream: Duplex, writesSingly: boolean) {
    this.#writesSingly = writesSingly;
    const reader = new FrameReader(2 ** 20);
    this.#stream = stream.on('error', () => {}).on('close', () => this.#onChange());
    stream.on('data', (chunk: Buffer) => {
      const answers: number[] = [];
      for (reader.push(chunk); reader.next();) {
        const { header, bytes, bodyStart } = reader;
        this.#counts[header >> 4] += 1;
        if (header >> 4 === PacketType.connack && bytes[bodyStart + 1] !== 0) stream.destroy();
        if (header >> 4 !== PacketType.publish || (header & 6) === 0) continue;
        const idAt = bodyStart + 2 + 256 * bytes[bodyStart] + bytes[bodyStart + 1];
        answers.push(PacketType.puback << 4, 2, bytes[idAt], bytes[idAt + 1]);
      }
      if (answers.length > 0) stream.write(Buffer.from(answers));
      this.#onChange();
    });
  }

  /** @param fixture closes the client; null if the caller does */
  static async open(
    fixture: Fixture | null,
    port: number,
    options: PumpOptions = {},
  ): Promise<Pump> {
    const { isWebSocket, isLasting, username, password } = options;
    const pump = new Pump(
      isWebSocket
        ? createWebSocketStream(new WebSocket(`ws://127.0.0.1:${port}/mqtt`, 'mqtt'))
        : connect({ host: '127.0.0.1', port, noDelay: true }),
      options.writesSingly === true,
    );
    fixture?.own(pump);
    await pump.#ask(PacketType.connack, {
      ...{ cmd: 'connect', protocolVersion: 5, clientId: randomUUID(), keepalive: 0 },
      ...(username && { username, password: Buffer.from(password ?? '') }),
      properties: { sessionExpiryInterval: isLasting ? 3600 : 0 },
    });
    return pump;
  }

  get received(): number {
    return this.#counts[PacketType.publish];
  }

  async subscribe(topic: string, qos: 0 | 1 = 0): Promise<this> {
    const subscriptions = [{ topic, qos }];
    await this.#ask(PacketType.suback, { cmd: 'subscribe', messageId: 1, subscriptions });
    return this;
  }

  ping(): Promise<void> {
    return this.#ask(PacketType.pingresp, { cmd: 'pingreq' });
  }

  /** Sends each chunk once `arrived` has resolved for the one before. @returns the number of messages */
  async send(
    chunks: readonly Chunk[],
    arrived: (count: number) => Promise<unknown>,
  ): Promise<number> {
    for (const { bytes, packets } of chunks) {
      const arriving = arrived(packets.length);
      for (const part of this.#writesSingly ? packets : [bytes]) this.#stream.write(part);
      await arriving;
    }
    return chunks.length * chunks[0].packets.length;
  }

  /** Resolves when so many further packets of a type have come. */
  more(count: number, type: number = PacketType.publish): Promise<void> {
    const goal = this.#counts[type] + count;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const missing = (): number => goal - this.#counts[type];
    const fail = (): void => reject(new Error(`${missing()} packets of type ${type} did not come`));
    const timer = setTimeout(fail, silenceMs);
    this.#onChange = () => {
      if (missing() <= 0) resolve();
      else if (this.#stream.destroyed) fail();
    };
    return promise.finally(() => clearTimeout(timer));
  }

  close(): void {
    this.#stream.destroy();
  }

  #ask(answer: number, packet: Packet): Promise<void> {
    this.#stream.write(encode(packet));
    return this.more(1, answer);
  }
}
