/** The listeners of a server: opened, changed and closed as its configuration says. */

import { isDeepStrictEqual } from 'node:util';
import type { CertificateInfo } from '@godwit/admin';
import type { RefusalLog } from '@godwit/broker';
import { Serializer, systemClock } from '@godwit/runtime';
import { sentNothing } from '@godwit/runtime/internal';
import type { ByteStream } from '@godwit/transport';
import type { ListenerConfig } from '../config/config.ts';
import { ConfigError } from '../config/config-error.ts';
import type { Log } from '../log/log.ts';
import type { FileWatch } from '../reload/file-watch.ts';
import type { Reloader } from '../reload/reloader.ts';
import type { Bind } from './bind-listener.ts';
import { ListenError } from './listen-error.ts';
import { mistakeText } from './mistake-text.ts';
import { type OpenListener, openListener } from './open-listener.ts';
import type { ServerMetrics } from './server-metrics.ts';
import { checkInherited, mayCollide, tryListeners } from './try-listeners.ts';

/** Serves the connections that listeners accept, or passes them on to another node. */
export interface ConnectionTarget {
  /** Records failed handshakes. */
  readonly broker?: { readonly refusals: RefusalLog } | undefined;
  /** Gets the failed handshakes of a target that has no broker. */
  onFailedHandshake?(remoteAddress: string, detail: string): void;
  /** Replaces the binding of sockets on this thread. */
  readonly bind?: Bind;
  /** Called once per listener. @returns the function that takes its connections */
  entrance(listener: ListenerConfig): (stream: ByteStream) => void;
}

interface Parts {
  readonly target: ConnectionTarget;
  readonly log: Log;
  readonly metrics: ServerMetrics;
  /** Problems that the operator must fix, keyed by the affected component. */
  readonly faults: Map<string, string>;
  readonly reloader: Reloader;
}

interface Open extends OpenListener {
  readonly config: ListenerConfig;
  readonly watch: FileWatch | null;
}

export class Listeners {
  readonly #parts: Parts;
  readonly #changes = new Serializer();
  #open: readonly Open[];
  #isClosed = false;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#open = [];
  }

  /** Where clients connect: `mqtt://127.0.0.1:1883`, `unix:///run/a.sock`. */
  get urls(): readonly string[] {
    return this.#open.map(({ url }) => url);
  }

  /** Whether any listener uses the native driver. */
  get isNative(): boolean {
    return this.#open.some(({ isNative }) => isNative === true);
  }

  /** @throws ListenError */
  async open(config: ListenerConfig): Promise<void> {
    const { target, log, metrics, reloader } = this.#parts;
    const onStream = target.entrance(config);
    const onHandshakeError = (error: Error & { reason?: string }, remoteAddress: string): void => {
      const reason = error.reason ?? error.message;
      if (reason === sentNothing) return;
      const all = this.#open.map(one => one.config);
      const detail = this.describeMistake(remoteAddress, reason, config, all);
      target.broker?.refusals.failedHandshake(remoteAddress, detail);
      target.onFailedHandshake?.(remoteAddress, detail);
    };
    const opened = openListener(config, log, metrics, onStream, onHandshakeError, target.bind);
    const listener = await opened.catch(cause => {
      throw new ListenError(config, cause);
    });
    const watch = reloader.watch(listener.files, () => this.#reload(listener));
    this.#open = [...this.#open, { ...listener, config, watch }];
    log.debug('listening', { url: listener.url });
    this.#warnOfExpired(listener);
  }

  /** Like `mistakeText`, with the real ports of the listeners whose port the system has chosen. */
  describeMistake(
    address: string,
    reason: string,
    used: ListenerConfig,
    all: readonly ListenerConfig[],
  ): string {
    const bound = (config: ListenerConfig): ListenerConfig => {
      const open = this.#open.find(one => isDeepStrictEqual(one.config, config));
      const port = open && /:(\d+)(\/|$)/.exec(open.url)?.[1];
      return port ? { ...config, port: Number(port), fd: undefined } : config;
    };
    return mistakeText(address, reason, bound(used), all.map(bound));
  }

  /** The certificates in use, one for each file. */
  get certificates(): readonly CertificateInfo[] {
    const all = this.#open.flatMap(listener => listener.certificates?.() ?? []);
    return [...new Map(all.map(one => [one.file, one])).values()];
  }

  #warnOfExpired({ url, certificates }: OpenListener): void {
    for (const { file, expiresAtMs } of certificates?.() ?? []) {
      if (expiresAtMs < systemClock.wallMs())
        this.#parts.log.error('the certificate has expired', { url, file });
    }
  }

  /**
   * Tries whether {@link change} would work, and leaves the same listeners open. A reload calls this
   * before it changes anything, so that an old listener never runs under rules meant for a new one.
   * @throws ConfigError
   */
  check(wanted: readonly ListenerConfig[]): Promise<void> {
    const { log, metrics } = this.#parts;
    const tried = this.#changes.run(async () => {
      // Another thread has the listeners, or a cluster's node keeps its ports closed for now.
      if (this.#isClosed || this.#open.length === 0) return;
      const { gone, missing } = this.#compare(wanted);
      const inUse = this.#open.map(({ config }) => config);
      for (const config of missing) checkInherited(config, inUse);
      const inTheWay = gone.filter(({ config }) => missing.some(one => mayCollide(one, config)));
      await this.#close(inTheWay);
      try {
        await tryListeners(missing, one =>
          openListener(one, log, metrics, stream => stream.destroy()),
        );
      } finally {
        // An old listener cannot return if its certificate is gone, which must not stop the reload.
        await this.#openAll(inTheWay.map(({ config }) => config));
      }
    });
    return tried.catch(({ message }: Error) => {
      throw new ConfigError([{ place: 'listeners', message }]);
    });
  }

  /** Closes removed listeners, then opens added ones. Logs the outcome. */
  change(wanted: readonly ListenerConfig[]): Promise<void> {
    const { log, faults } = this.#parts;
    return this.#changes.run(async () => {
      const { gone, missing } = this.#compare(wanted);
      await this.#close(gone);
      for (const { url } of gone) log.info('listener closed', { url });
      const kept = this.#open.length;
      if (await this.#openAll(missing)) faults.delete('listeners');
      for (const url of this.urls.slice(kept)) log.info('listener opened', { url });
    });
  }

  #compare(wanted: readonly ListenerConfig[]): { gone: Open[]; missing: ListenerConfig[] } {
    const missing = [...wanted];
    const gone = this.#open.filter(({ config }) => {
      const at = missing.findIndex(other => JSON.stringify(other) === JSON.stringify(config));
      if (at >= 0) missing.splice(at, 1);
      return at < 0;
    });
    return { gone, missing };
  }

  async #close(listeners: readonly Open[]): Promise<void> {
    this.#open = this.#open.filter(listener => !listeners.includes(listener));
    for (const { url, close, watch } of listeners) {
      watch?.close();
      this.#parts.faults.delete(url);
      await close();
    }
  }

  /** Logs each failure, and records it as a fault. @returns whether all listeners are open */
  async #openAll(configs: readonly ListenerConfig[]): Promise<boolean> {
    const { log, faults } = this.#parts;
    const failed: string[] = [];
    for (const config of configs) {
      await this.open(config).catch(({ message }: Error) => {
        failed.push(message);
        log.error('listener not opened', { error: message });
      });
    }
    if (failed.length > 0) faults.set('listeners', failed.join('; '));
    return failed.length === 0;
  }

  /** Reloads the certificates of all listeners. */
  async reload(): Promise<void> {
    for (const listener of this.#open) {
      listener.watch?.look();
      await this.#reload(listener);
    }
  }

  /** Stops accepting connections. Resolves when the addresses are free. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#changes.idle();
    for (const { watch } of this.#open) watch?.close();
    await Promise.all(this.#open.map(listener => listener.close()));
  }

  async #reload(listener: OpenListener): Promise<void> {
    const { url, reload } = listener;
    if (reload === null) return;
    const { log, metrics, faults } = this.#parts;
    try {
      await reload();
      metrics.certificateReloads += 1;
      faults.delete(url);
      log.info('certificates were read again', { url });
      this.#warnOfExpired(listener);
    } catch (error) {
      metrics.certificateReloadsFailed += 1;
      const message = error instanceof Error ? error.message : String(error);
      faults.set(url, `certificates of ${url} stay as they were: ${message}`);
      log.error('certificates stay as they were', { url, error: message });
    }
  }
}
