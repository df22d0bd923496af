/** The readings of connected devices on one broker, and the backend that gets them. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { processUsage } from '@godwit/bench';
import { encodePacket, PacketType } from '@godwit/protocol';
import { until } from '@godwit/testkit';
import { RawClient } from '../raw-client.ts';
import type { Habit } from './habits.ts';

export interface ReadBroker {
  readonly pid: number;
  readonly port: number;
}

/** What one round has measured. */
export interface ReadingCosts {
  /** Readings a second. It is below the wanted rate if the broker cannot keep up. */
  readonly rate: number;
  /** The broker's processor time for each reading. */
  readonly cpuUs: number;
  /** The broker's write calls for each reading, to sockets and to files. */
  readonly writes: number;
  /** The median and the 99th percentile of the time until PUBACK. */
  readonly medianMs: number;
  readonly slowMs: number;
}

interface Device {
  readonly socket: Socket;
  readonly topic: string;
  /** When each unanswered reading was sent, oldest first. */
  readonly sentMs: number[];
}

const payload = Buffer.alloc(100, 'x');
const pubackBytes = 4;
/** The fleet pauses while this many readings are unanswered. NATS drops clients behind a long backlog. */
const unansweredMax = 200;

function writeCalls(pid: number): number {
  return Number(/syscw: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, 'latin1'))![1]);
}

export class Readings {
  readonly #broker: ReadBroker;
  readonly #devices: Device[] = [];
  #backend: RawClient | undefined;
  #waitsMs: number[] = [];
  #sent = 0;
  #delivered = 0;

  private constructor(broker: ReadBroker) {
    this.#broker = broker;
  }

  /** Connects a backend with a persistent session, and devices with clean ones. */
  static async on(broker: ReadBroker, deviceCount: number): Promise<Readings> {
    const readings = new Readings(broker);
    readings.#backend = await RawClient.open(broker.port, 'backend');
    await readings.#backend.subscribe('devices/+/reading', type => {
      if (type === PacketType.publish) readings.#delivered += 1;
    });
    for (let at = 0; at < deviceCount; at += 1) await readings.#connect(`meter-${at}`);
    return readings;
  }

  /** Sends `count` readings at random times, `rate` a second, and waits until the backend has them. */
  async run(rate: number, count: number, habit: Habit): Promise<ReadingCosts> {
    const { pid } = this.#broker;
    const [sinceUs, sinceWrites] = [processUsage(pid).cpuUs, writeCalls(pid)];
    const sinceMs = performance.now();
    this.#waitsMs = [];
    let readings = 0;
    for (let left = count, dueMs = sinceMs; left > 0; left -= 1) {
      const { device, isState = false } = habit(this.#sent++, this.#devices.length);
      const { socket, topic, sentMs } = this.#devices[device % this.#devices.length];
      const packetId = isState ? 0 : 1 + (this.#sent % 65_535);
      const flags = { packetId, qos: isState ? 0 : 1, retain: isState, dup: false } as const;
      const packet = encodePacket({ type: PacketType.publish, topic, payload, ...flags }, 4)!;
      // A timer would send the readings of each millisecond together.
      while (performance.now() < dueMs || readings - this.#waitsMs.length >= unansweredMax)
        await setImmediate();
      if (!isState) sentMs.push(performance.now());
      readings += flags.qos;
      socket.write(packet);
      dueMs -= (1000 * Math.log(1 - Math.random())) / rate;
    }
    await until(() => this.#waitsMs.length === readings && this.#delivered >= this.#sent);
    const waitsMs = this.#waitsMs.sort((a, b) => a - b);
    return {
      rate: (1000 * count) / (performance.now() - sinceMs),
      cpuUs: (processUsage(pid).cpuUs - sinceUs) / count,
      writes: (writeCalls(pid) - sinceWrites) / count,
      medianMs: waitsMs[Math.floor(0.5 * readings)],
      slowMs: waitsMs[Math.floor(0.99 * readings)],
    };
  }

  [Symbol.dispose](): void {
    this.#backend?.close();
    for (const { socket } of this.#devices) socket.destroy();
  }

  async #connect(clientId: string): Promise<void> {
    const socket = connect({ host: '127.0.0.1', port: this.#broker.port, noDelay: true });
    const login = { protocolVersion: 4, clientId, cleanStart: true, keepAlive: 0 } as const;
    socket.write(encodePacket({ type: PacketType.connect, ...login }, 4)!);
    await once(socket, 'data');
    const device: Device = { socket, topic: `devices/${clientId}/reading`, sentMs: [] };
    let bytes = 0;
    socket.on('data', ({ length }) => {
      for (bytes += length; bytes >= pubackBytes; bytes -= pubackBytes)
        this.#waitsMs.push(performance.now() - device.sentMs.shift()!);
    });
    socket.once('end', () => {
      throw new Error(`the broker on port ${this.#broker.port} has disconnected ${clientId}`);
    });
    this.#devices.push(device);
  }
}
