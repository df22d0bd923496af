/**
 * The door threads, as the main thread sees them. All doors listen on the same ports, and the kernel
 * spreads the clients. A door that dies loses its clients and is replaced.
 */

import { Serializer, systemClock, systemRandom } from '@godwit/runtime';
import { listenTcp, type TlsServerOptions } from '@godwit/transport/node';
import type { Config } from '../config/config.ts';
import type { BindOptions, BoundListener } from '../listeners/bind-listener.ts';
import { handshakesMaxOf } from '../listeners/bind-listener.ts';
import type { FrontEnd } from '../listeners/front-end.ts';
import type { DoorListener, DoorOwner, DoorPort, DoorThread } from './door-thread.ts';
import { settled } from './settled.ts';
import { Thread } from './thread.ts';
import { logSink } from './thread-log.ts';

const restartMs = 1_000;
const ticketKeyBytes = 80;

interface DoorsParts<Door> {
  readonly count: number;
  readonly front: FrontEnd;
  /** The entry of a door's thread, without its extension. */
  readonly module: URL;
  config(): Config;
  /** Gives a new door its ways to the homes. */
  start(door: Thread<Door>): Promise<void>;
  /** The methods that a door may call beside those of `DoorOwner`. */
  callsOf?(door: number): object;
  /** Adds to the server's metrics. */
  addCounts(counts: Readonly<Record<string, number>>): void;
}

export class DoorThreads<Door> {
  readonly #parts: DoorsParts<Door>;
  /** The running doors, by number. */
  readonly #threads = new Map<number, Thread<DoorThread>>();
  readonly #listeners = new Map<number, { wanted: DoorListener; options: BindOptions }>();
  #lastId = 0;
  #isClosed = false;
  /** Runs changes one at a time, so that a new door misses none. */
  readonly #changes = new Serializer();

  constructor(parts: DoorsParts<Door>) {
    this.#parts = parts;
  }

  get running(): readonly Thread<Door>[] {
    return [...this.#threads.values()] as Thread<unknown>[] as Thread<Door>[];
  }

  /** Opens a listener in all doors. The first listener starts the threads. */
  bind(config: DoorPort, options: BindOptions): Promise<BoundListener> {
    return this.#changes.run(async () => {
      const { count } = this.#parts;
      await this.#startMissing();
      // Binding alone settles port 0, and finds a second broker that would otherwise share the port.
      const { host, port, ipv6Only } = config;
      const probe = await listenTcp({ host, port, ipv6Only }, stream => stream.destroy());
      await probe.close();
      this.#lastId += 1;
      const id = this.#lastId;
      const overrides = {
        port: probe.port,
        handshakesMax: Math.ceil(handshakesMaxOf(config) / count),
      };
      const wanted = { id, config, overrides, tls: options.tls && withTicketKeys(options.tls) };
      this.#listeners.set(id, { wanted, options });
      const [bound] = await this.#all(door => door.call('open', wanted)).catch(async error => {
        await this.#unbind(id);
        throw error;
      });
      return {
        ...bound,
        close: () => this.#changes.run(() => this.#unbind(id)),
        updateSecureContext: tls =>
          this.#changes.run(() => this.#renew(wanted, withTicketKeys(tls))),
      };
    });
  }

  /** Sends the doors the configuration that is now in use. */
  configure(): void {
    for (const door of this.#threads.values()) door.tell('configure', this.#parts.config());
  }

  /** Ends the threads, with any clients that they still have. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#changes.run(() => this.#all(door => door.terminate()));
  }

  async #renew(listener: DoorListener, tls: TlsServerOptions): Promise<void> {
    await this.#all(door => door.call('renew', listener.id, tls));
    listener.tls = tls;
  }

  async #unbind(id: number): Promise<void> {
    this.#listeners.delete(id);
    // The call fails only if the door has died, which closes the listener too.
    await this.#all(door => door.call('close', id).catch(() => {}));
  }

  async #startMissing(): Promise<void> {
    if (this.#isClosed) return;
    const numbers = Array.from({ length: this.#parts.count }, (_, number) => number);
    await settled(numbers.filter(one => !this.#threads.has(one)).map(one => this.#start(one)));
    this.#parts.front.faults.delete('doors');
  }

  async #start(number: number): Promise<void> {
    const { config, module, start, callsOf } = this.#parts;
    const owner = { ...this.#ownerOf(number), ...callsOf?.(number) };
    const door = new Thread<DoorThread>(module, `door-${number}`, config(), owner);
    this.#threads.set(number, door);
    void door.ended.then(error => this.#onEnd(number, error));
    try {
      // Pipes are made only for a door that has answered, since no other thread would close them.
      await door.call('configure', config());
      await start(door as Thread<unknown> as Thread<Door>);
      for (const { wanted } of this.#listeners.values()) await door.call('open', wanted);
    } catch (error) {
      await door.terminate();
      throw error;
    }
  }

  #onEnd(number: number, error: Error): void {
    this.#threads.delete(number);
    if (this.#isClosed) return;
    const { log, faults } = this.#parts.front;
    log.error('a door has died and its clients are disconnected; starting another', {
      error: error.message,
    });
    faults.set('doors', `the thread door-${number} has died and is not replaced yet`);
    this.#parts.addCounts({ doorRestarts: 1 });
    systemClock.after(restartMs, () => {
      this.#changes
        .run(() => this.#startMissing())
        .then(
          () => this.#isClosed || log.info('a door was replaced', { door: number }),
          ({ message }) => log.error('cannot replace a door', { error: message }),
        );
    });
  }

  #ownerOf(door: number): DoorOwner {
    return {
      log: logSink(this.#parts.front.log, { door }),
      report: (failures, counts) => {
        this.#parts.addCounts(counts);
        for (const { listenerId, message, code, remoteAddress } of failures) {
          const error = Object.assign(new Error(message), { code });
          const options = this.#listeners.get(listenerId)?.options;
          if (remoteAddress === undefined) options?.onAcceptError(error);
          else options?.onHandshakeError(error, remoteAddress);
        }
      },
    };
  }

  #all<T>(call: (door: Thread<DoorThread>) => Promise<T>): Promise<T[]> {
    return settled([...this.#threads.values()].map(call));
  }
}

/** With the same keys in all doors, a client can resume its TLS session at any of them. */
function withTicketKeys(tls: TlsServerOptions): TlsServerOptions {
  return { ...tls, ticketKeys: systemRandom.bytes(ticketKeyBytes) };
}
