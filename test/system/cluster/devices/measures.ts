/** Measures the memory of nodes, and the time for which clients are not served. */
import { systemClock as clock } from '@godwit/runtime';
import { connect, type IClientOptions, type MqttClient } from 'mqtt';
import type { Machine, Service } from '../machine.ts';
import { publishSurely } from '../numbered-load.ts';
import { until } from '../site.ts';

/** This many clients make it all but certain that each home has one. */
const clientCount = 24;
const intervalMs = 250;

/** Prints a process's memory after a collection. @returns the MB of its heap and buffers */
export async function printMemory(label: string, node: Service): Promise<number> {
  const from = node.output.length;
  node.signal('SIGUSR2');
  const found = await until('the memory is printed', () =>
    /memory probe: (\d+) (\d+) (\d+)\n/.exec(node.output.slice(from)),
  );
  const [heap, buffers, rss] = found.slice(1).map(bytes => Math.round(Number(bytes) / 1e6));
  console.log(`${label}: ${heap + buffers} MB in use (${heap} of heap), ${rss} MB resident`);
  return heap + buffers;
}

/** Describes the longest turn of any node's event loop since a wall time. */
function longestTurn(machines: readonly Machine[], fromMs: number): string {
  const [longest] = machines
    // A process that still loads its code has no lease to lose.
    .map(({ node }) => node.output.split('joining the cluster').at(-1)!)
    .flatMap(output => [...output.matchAll(/long turn: (\d+) (\d+) (\d+)/g)])
    .filter(turn => Number(turn[1]) >= fromMs)
    .sort((a, b) => Number(b[2]) - Number(a[2]));
  return longest
    ? `longest turn ${longest[2]} ms, of which ${longest[3]} on the processor`
    : 'no long turn';
}

/** Clients that each publish four times a second, and reconnect at once when they are cut. */
export class Stopwatch {
  /** The time of each client's last acknowledgement. */
  readonly #servedMs = new Map<MqttClient, number>();
  readonly #machines: readonly Machine[];
  #longestMs = 0;

  constructor(machines: readonly Machine[], login: IClientOptions) {
    this.#machines = machines;
    const servers = machines.map(({ host }) => ({ host, port: 1883 }));
    for (let at = 0; at < clientCount; at += 1) {
      const session = { clientId: `stopwatch-${at}`, clean: false };
      const retries = { reconnectPeriod: 100, reconnectOnConnackError: true };
      const client = connect({ ...login, ...session, ...retries, protocol: 'mqtt', servers });
      this.#servedMs.set(
        client.on('error', () => {}),
        0,
      );
      this.#publish(client);
    }
  }

  /** Prints the longest time that any client has waited for an acknowledgement because of `event`. */
  async time(label: string, event: () => Promise<unknown>): Promise<void> {
    await this.#allServed();
    this.#longestMs = 0;
    const fromMs = clock.wallMs();
    await event();
    await this.#allServed();
    console.log(
      `${label}: clients waited up to ${(this.#longestMs / 1000).toFixed(1)} s; ${longestTurn(this.#machines, fromMs)}`,
    );
  }

  async #allServed(): Promise<void> {
    const fromMs = clock.monotonicMs() + intervalMs;
    await until('all clients are served', () =>
      this.#servedMs.values().every(atMs => atMs > fromMs),
    );
  }

  #publish(client: MqttClient): void {
    const sentMs = clock.monotonicMs();
    publishSurely(client, 'stopwatch', '', () => {
      this.#servedMs.set(client, clock.monotonicMs());
      this.#longestMs = Math.max(this.#longestMs, clock.monotonicMs() - sentMs);
      clock.after(intervalMs, () => this.#publish(client));
    });
  }
}
