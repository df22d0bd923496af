/**
 * A node's client ports. It passes each connection to the home, here or on another node. Without a
 * home, clients wait; then the ports close, since many balancers only test whether a port is open.
 */

import type { Timer } from '@godwit/runtime';
import type { NodeDrain } from '@godwit/storage-local/replicated';
import type { ByteStream } from '@godwit/transport';
import type { ListenerConfig } from '../config/config.ts';
import { FrontEnd } from '../front-end.ts';
import type { NodeContext } from './node-context.ts';
import { WaitingRoom } from './waiting-room.ts';

const waitingMax = 10_000;
const closePortsMs = 8_000;

/** The way to the home. */
export interface HomeRoute {
  readonly isLocal: boolean;
  /**
   * @param listener its settings as JSON; listeners with equal settings share their limits
   * @param node the node that accepted the connection; by default this one
   */
  serve(stream: ByteStream, listener: string, messageBytesMax?: number, node?: string): void;
  /** @param port the admin port at which the connection arrived */
  administer(stream: ByteStream, port: number): void;
}

export class Door {
  readonly front: FrontEnd;
  readonly #context: NodeContext;
  readonly #waiting: WaitingRoom;
  #wanted: readonly ListenerConfig[] = [];
  #local: HomeRoute | null = null;
  #remote: HomeRoute | null = null;
  #closingPorts: Timer | null = null;
  #arePortsOpen = true;
  #drain: NodeDrain | undefined;
  #changing: Promise<void> = Promise.resolve();

  constructor(context: NodeContext) {
    const { log, clock, counters } = context;
    this.#context = context;
    this.front = new FrontEnd(log, clock, this);
    this.#waiting = new WaitingRoom(clock, waitingMax, () => {
      counters.clusterWaitsEnded += 1;
    });
  }

  /** Null while no home serves this node's clients. */
  get route(): HomeRoute | null {
    return this.#local ?? this.#remote;
  }

  /** @throws ListenError */
  async open(listeners: readonly ListenerConfig[]): Promise<void> {
    this.#wanted = listeners;
    for (const listener of listeners) await this.front.listeners.open(listener);
    this.#onRouteChange();
  }

  entrance(listener: ListenerConfig): (stream: ByteStream) => void {
    const settings = JSON.stringify({ ...listener, host: '', cert: undefined, key: undefined });
    const pass = (stream: ByteStream): boolean => {
      const { route } = this;
      route?.serve(stream, settings, listener.messageBytesMax);
      return route !== null;
    };
    // A door waits for the first bytes, so that a balancer's port probe costs the home nothing.
    return stream => (this.#local === null ? this.#waiting.add(stream, pass) : void pass(stream));
  }

  setLocal(route: HomeRoute | null): void {
    this.#local = route;
    this.#onRouteChange();
  }

  setRemote(route: HomeRoute | null): void {
    if (route === this.#remote) return;
    this.#remote = route;
    this.#onRouteChange();
  }

  get isDraining(): boolean {
    return this.#drain !== undefined;
  }

  /** A drain closes the ports, unless the home is to redirect new clients. */
  setDrain(drain: NodeDrain | undefined): void {
    if (JSON.stringify(drain) === JSON.stringify(this.#drain)) return;
    this.#drain = drain;
    const alarm = 'a drain keeps new clients out until "godwit ctl undrain" or a restart';
    this.#context.alarms.set('drain', drain ? alarm : null);
    void this.#setPorts(this.#arePortsOpen);
  }

  changeListeners(wanted: readonly ListenerConfig[]): Promise<void> {
    this.#wanted = wanted;
    return this.#setPorts(this.#arePortsOpen);
  }

  async close(): Promise<void> {
    this.#closingPorts?.cancel();
    await this.#changing;
    await this.front.listeners.close();
    this.#waiting.close();
  }

  #onRouteChange(): void {
    const { clock, stopping } = this.#context;
    if (stopping.aborted) return;
    if (this.route === null) {
      this.#closingPorts ??= clock.after(closePortsMs, () => void this.#setPorts(false));
      return;
    }
    this.#closingPorts?.cancel();
    this.#closingPorts = null;
    if (!this.#arePortsOpen) void this.#setPorts(true);
    this.#waiting.retry();
  }

  #setPorts(areOpen: boolean): Promise<void> {
    const { alarms, stopping } = this.#context;
    this.#arePortsOpen = areOpen;
    alarms.set(
      'ports',
      areOpen ? null : 'no home (active node) is in reach; client ports are closed',
    );
    const isListening = areOpen && (!this.#drain || this.#drain.serverReference !== undefined);
    // An inherited socket and a port that the system chose could not be opened again.
    const wanted = this.#wanted.filter(
      ({ fd, port, type }) => isListening || fd !== undefined || (port === 0 && type !== 'unix'),
    );
    this.#changing = this.#changing.then(async () => {
      if (!stopping.aborted) await this.front.listeners.change(wanted);
    });
    return this.#changing;
  }
}
