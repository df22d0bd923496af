/**
 * Shows the packets of connections to traces and observers. While there are none, connections have
 * no tap, and tracing costs only a null check.
 */
import { type FrameReader, ProtocolError, topicMatchesFilter } from '@godwit/protocol';
import { callGuarded, warnOnce } from '@godwit/runtime';
import type { Connection } from '../connection/connection.ts';
import type { ClientInfo } from '../hooks/hook-types.ts';
import { ConnectionTap, type TapOwner } from './connection-tap.ts';
import type { ObservedConnection, TracedPacket, TracedSubject } from './trace-types.ts';

/** Selects the packets that meet all given conditions. */
export interface TraceFilter {
  readonly clientId?: string | undefined;
  /** The mount point of the tenant; '' selects the clients without one. */
  readonly mountPoint?: string | undefined;
  readonly username?: string | undefined;
  /** The client's address, without the port. */
  readonly address?: string | undefined;
  /** A topic filter without `$share`: only PUBLISH packets whose topics match. */
  readonly topic?: string | undefined;
}

/** Sees every packet without the cost of decoding it. */
export interface FrameObserver {
  /** `frame` is positioned at the packet, and is valid only during the call. */
  onFrame(
    connection: ObservedConnection,
    direction: TracedPacket['direction'],
    frame: FrameReader,
  ): void;
  onClosed(connection: ObservedConnection): void;
}

interface Trace {
  readonly filter: TraceFilter;
  readonly onPacket: (packet: TracedPacket) => unknown;
}

export class Tracer {
  readonly #connections: ReadonlySet<Connection>;
  readonly #traces: Set<Trace>;
  readonly #observers: Set<FrameObserver>;
  /** The tap of each connection; empty while nothing is traced or observed. */
  readonly #taps: Map<Connection, ConnectionTap>;
  readonly #owner: TapOwner;
  readonly #onError: (client: ClientInfo | null, error: unknown) => void;
  /** Traces and observers whose first error has been reported. */
  readonly #reported: WeakSet<object> = new WeakSet();

  /** @param onError gets the first error of each trace or observer */
  constructor(
    connections: ReadonlySet<Connection>,
    onError: (client: ClientInfo | null, error: unknown) => void = (_, error) =>
      warnOnce(this, 'a trace callback', error),
  ) {
    this.#onError = onError;
    this.#connections = connections;
    this.#traces = new Set();
    this.#observers = new Set();
    this.#taps = new Map();
    const traces = this.#traces;
    this.#owner = {
      onFrame: (connection, direction, frame) => {
        for (const observer of this.#observers) {
          this.#call(observer, connection, () => observer.onFrame(connection, direction, frame));
        }
      },
      get isShowing() {
        return traces.size > 0;
      },
      show: (subject, describe) => this.#show(subject, describe),
    };
  }

  /** The number of running traces. */
  get size(): number {
    return this.#traces.size;
  }

  /** Starts a trace. @returns a function that stops it */
  start(filter: TraceFilter, onPacket: (packet: TracedPacket) => unknown): () => void {
    return this.#look(this.#traces, { filter, onPacket });
  }

  /** Shows all packets to `observer`. @returns a function that removes the observer */
  observe(observer: FrameObserver): () => void {
    return this.#look(this.#observers, observer);
  }

  /** Taps a new connection if a trace or observer is active. */
  accepted(connection: Connection): void {
    if (this.#isWatched) this.#tap(connection);
  }

  /** Removes the tap of a closed connection and notifies the observers. */
  closed(connection: Connection): void {
    const tap = this.#taps.get(connection);
    if (tap === undefined) return;
    this.#taps.delete(connection);
    for (const observer of this.#observers) this.#call(observer, tap, () => observer.onClosed(tap));
  }

  get #isWatched(): boolean {
    return this.#traces.size + this.#observers.size > 0;
  }

  #look<T>(all: Set<T>, one: T): () => void {
    if (!this.#isWatched) for (const connection of this.#connections) this.#tap(connection);
    all.add(one);
    return () => {
      if (!all.delete(one) || this.#isWatched) return;
      this.#taps.clear();
      for (const connection of this.#connections) connection.tap = null;
    };
  }

  #tap(connection: Connection): void {
    const tap = new ConnectionTap(connection, this.#owner);
    this.#taps.set(connection, tap);
    connection.tap = tap;
  }

  #show(subject: TracedSubject, describe: () => TracedPacket): void {
    for (const trace of this.#traces) {
      if (!matches(trace.filter, subject)) continue;
      const packet = this.#traces.size > 1 ? structuredClone(describe()) : describe();
      this.#call(trace, null, () => trace.onPacket(packet));
    }
  }

  /** Calls a trace or an observer. Its errors never affect a connection. */
  #call(listener: object, connection: ObservedConnection | null, call: () => unknown): void {
    callGuarded(call, error => {
      // The connection itself reports a malformed packet that an observer failed to decode.
      if (error instanceof ProtocolError || this.#reported.has(listener)) return;
      this.#reported.add(listener);
      // Deferred, because the report may publish while an outbox is in the middle of a write.
      queueMicrotask(() => this.#onError(connection?.client ?? null, error));
    });
  }
}

function matches(filter: TraceFilter, subject: TracedSubject): boolean {
  const { clientId, username, address, topic, mountPoint } = filter;
  return (
    (mountPoint === undefined ? !subject.isRepeat : mountPoint === subject.mountPoint) &&
    (clientId === undefined || clientId === subject.clientId) &&
    (username === undefined || username === subject.username) &&
    (address === undefined || address === subject.address) &&
    (topic === undefined ||
      (subject.topic !== undefined && topicMatchesFilter(subject.topic, topic)))
  );
}
