/** The inside of a door thread: it accepts TLS and WebSocket clients and carries them to homes. */
import type { ShareMap } from '@godwit/broker';
import { systemClock } from '@godwit/runtime';
import type { TlsServerOptions } from '@godwit/transport/node';
import type { Config, ListenerConfig } from '../config/config.ts';
import { type BoundListener, bindListener } from '../listeners/bind-listener.ts';
import type { Log } from '../log/log.ts';
import { Dispatcher, wayThrough } from './dispatcher.ts';
import { openLink } from './pipe.ts';
import { type LogSink, ThreadLog } from './thread-log.ts';

const reportMs = 500;
/** Upper bound on the failures that one report describes. Further ones are only counted. */
const failuresMax = 100;

export interface DoorData {
  readonly config: Config;
  readonly map: ShareMap;
}

/** One listener, as each door opens it. */
export interface DoorListener {
  readonly id: number;
  readonly config: ListenerConfig;
  /** The real port, and this door's part of the handshakes. */
  readonly overrides: Pick<ListenerConfig, 'port' | 'handshakesMax'>;
  tls: TlsServerOptions | undefined;
}

export interface DoorFailure {
  readonly listenerId: number;
  readonly message: string;
  readonly code: string | undefined;
  /** Absent if no connection could be accepted. */
  readonly remoteAddress: string | undefined;
}

/** The main thread, as a door sees it. */
export interface DoorOwner {
  readonly log: LogSink;
  /** @param counts how much each server metric has grown, not counting `failures` */
  report(failures: readonly DoorFailure[], counts: Readonly<Record<string, number>>): void;
}

export class DoorThread {
  readonly #owner: DoorOwner;
  readonly #log: Log;
  readonly #map: ShareMap;
  readonly #listeners = new Map<number, BoundListener>();
  readonly #failures: DoorFailure[] = [];
  readonly #counts = {
    acceptErrors: 0,
    handshakesFailed: 0,
    arrivalsTimedOut: 0,
    arrivalsRefused: 0,
    carriedClientsEvicted: 0,
  };
  #config: Config;
  #dispatcher!: Dispatcher;

  constructor({ config, map }: DoorData, owner: DoorOwner) {
    this.#config = config;
    this.#map = map;
    this.#owner = owner;
    this.#log = new ThreadLog(config.log, owner.log);
  }

  /** @param pipes one to each home, by its number */
  start(pipes: readonly number[]): void {
    const onEvict = (): void => {
      this.#counts.carriedClientsEvicted += 1;
    };
    const ways = pipes.map(fd => wayThrough(openLink(fd, { onEvict })));
    this.#dispatcher = new Dispatcher(this.#map, ways, {
      config: () => this.#config,
      counters: this.#counts,
    });
    this.#report();
  }

  configure(config: Config): void {
    this.#config = config;
  }

  async open(wanted: DoorListener): Promise<Pick<BoundListener, 'url' | 'isNative'>> {
    const { id, config, overrides, tls } = wanted;
    const listener = await bindListener(
      { ...config, ...overrides },
      {
        tls,
        reusePort: true,
        log: this.#log,
        onStream: this.#dispatcher.entrance(config),
        onAcceptError: error => this.#note(id, error),
        onHandshakeError: (error, remoteAddress) => this.#note(id, error, remoteAddress),
      },
    );
    this.#listeners.set(id, listener);
    return { url: listener.url, isNative: listener.isNative };
  }

  async renew(id: number, tls: TlsServerOptions): Promise<void> {
    await this.#listeners.get(id)?.updateSecureContext?.(tls);
  }

  async close(id: number): Promise<void> {
    await this.#listeners.get(id)?.close();
    this.#listeners.delete(id);
  }

  #note(
    listenerId: number,
    error: Error & { reason?: string; code?: string },
    remoteAddress?: string,
  ): void {
    if (this.#failures.length < failuresMax) {
      const message = error.reason ?? error.message;
      this.#failures.push({ listenerId, message, code: error.code, remoteAddress });
    } else this.#counts[remoteAddress === undefined ? 'acceptErrors' : 'handshakesFailed'] += 1;
  }

  #report(): void {
    systemClock.after(reportMs, () => this.#report());
    const counts = takeCounts(this.#counts);
    if (this.#failures.length === 0 && !Object.values(counts).some(Boolean)) return;
    this.#owner.report(this.#failures.splice(0), counts);
  }
}

/** Returns the counts and resets them. */
function takeCounts(counters: Record<string, number>): Record<string, number> {
  const counts = { ...counters };
  for (const name of Object.keys(counters)) counters[name] = 0;
  return counts;
}
