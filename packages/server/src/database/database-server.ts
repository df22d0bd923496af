/**
 * A server whose data is in a database. It stands by until it can take over, runs a `Server` for as
 * long as its term lasts, and then stands by again. Its ports for clients are open only in a term.
 */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { StandbyState, StorageFacts } from '@godwit/admin';
import { shellWord, sleep, systemClock } from '@godwit/runtime';
import type { Disk } from '@godwit/storage-local';
import {
  type CacheFolder,
  DatabaseError,
  type DatabaseTerm,
  Standby,
} from '@godwit/storage-local/internal';
import type { LoadedConfig } from '../config/config-sources.ts';
import { hasData } from '../data/data-folder.ts';
import {
  type Database,
  databaseError,
  lossText,
  openCache,
  openDatabase,
} from '../data/database/open-database.ts';
import { Log, type LogStream } from '../log/log.ts';
import { Server } from '../server.ts';
import { openStandbyPort, type StandbyPort } from './standby-port.ts';
import { WarmStart } from './warm-start.ts';

/** A broker without a standby keeps its clients this long, in case a standby has started meanwhile. */
const aloneMsMax = 60_000;
/** After a failure, this pause lets a standby take over first. */
const pauseMs = 1_000;
const repeatMs = 10_000;

export class DatabaseServer {
  readonly log: Log;
  /** Resolves with the error if the server cannot go on. */
  readonly failed: Promise<Error>;
  /** Called when the ports for clients have opened after the start. */
  onListening: () => void = () => {};
  readonly #database: Database;
  readonly #warmStart: WarmStart;
  readonly #stopping = new AbortController();
  /** Resolves when the server is active or stands by for the first time. */
  readonly #started = Promise.withResolvers<void>();
  readonly #running: Promise<void>;
  #loaded: LoadedConfig;
  #server: Server | null = null;
  #port: StandbyPort | null = null;
  #hasStarted = false;
  #hasTerm = false;
  #isStandingBy = false;
  /** The other broker of the pair, as the current term sees it. */
  #standby: StandbyState = 'none';
  #fault: string | undefined;
  #loss: { readonly text: string; readonly folder: string | null } | undefined;
  /** Until this time, the log does not repeat that the database fails. */
  #quietUntilMs = 0;
  #risks = '';
  #loggedRepeats = 0;

  /**
   * Resolves when the server is active or stands by. It waits for a database that is away.
   * @throws Error for a fault that waiting does not mend, such as a wrong password
   */
  static async start(loaded: LoadedConfig, stream: LogStream): Promise<DatabaseServer> {
    const server = new DatabaseServer(loaded, stream);
    await Promise.race([server.#started.promise, server.#running]);
    return server;
  }

  private constructor(loaded: LoadedConfig, stream: LogStream) {
    const { log, storage } = loaded.config;
    this.log = new Log(log, stream);
    this.#loaded = loaded;
    this.#database = openDatabase({ ...storage, url: storage.url! }, 'write');
    this.#warmStart = new WarmStart((disk, dataId) => this.#start(disk, dataId), this.log);
    this.#running = this.#run();
    this.failed = new Promise(fail => void this.#running.catch(fail));
  }

  /** Where clients connect; empty while the server stands by. */
  get urls(): readonly string[] {
    return this.#server?.urls ?? [];
  }

  get adminUrl(): string | undefined {
    return this.#server?.adminUrl ?? this.#port?.url;
  }

  /** A standby applies the new configuration when it takes over, except for `[storage]`. */
  async reread(): Promise<readonly string[]> {
    if (this.#server !== null) return this.#server.reread();
    try {
      this.#keep(await this.#loaded.again());
    } catch (error) {
      this.log.error('the configuration stays as it was', { error: (error as Error).message });
      throw error;
    }
    await this.#warmStart.discard();
    return [];
  }

  async close(): Promise<void> {
    this.#stopping.abort();
    // A term still needs the database for its last writes, but a standby must not wait for a silent one.
    if (!this.#hasTerm) this.#database.connection.close();
    await this.#running.catch(() => {});
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopping;
    let cache: CacheFolder | undefined;
    try {
      await this.log.open();
      cache = await openCache(this.#database, this.#loaded.config.storage.dataDir);
      const standby = this.#newStandby(cache);
      // A takeover must not wait for the largest module.
      if (this.#loaded.config.admin.port !== undefined) await import('../admin/open-admin.ts');
      while (!signal.aborted) {
        await this.#serve(await this.#takeOver(standby));
        await sleep(systemClock, pauseMs, signal);
      }
    } catch (error) {
      if (signal.aborted) return;
      if (this.#hasStarted) this.log.error('cannot go on', { error: (error as Error).message });
      throw error;
    } finally {
      await this.#warmStart.discard();
      await this.#closePort();
      cache?.close();
      this.#database.connection.close();
    }
  }

  #newStandby(cache: CacheFolder): Standby {
    const { label, connection } = this.#database;
    return new Standby({
      database: connection,
      cache,
      aloneMsMax,
      onFault: error => this.#onFault(error),
      onLoss: (description, folder) => {
        this.#loss = { text: lossText(this.#database, description, folder), folder };
        this.log.error(this.#loss.text);
      },
      onStandingBy: async data => {
        await this.#warmStart.follow(data);
        const isReady = !this.#warmStart.isLoading;
        if (isReady && !this.#isStandingBy) this.log.info('standing by', { database: label });
        this.#isStandingBy = isReady;
        if (isReady) this.#noteStarted();
      },
      onCacheOutdated: () => {
        this.#isStandingBy = false;
        return this.#warmStart.discard();
      },
      onStandby: isThere => {
        this.#standby = isThere ? 'present' : 'gone';
        if (isThere) this.log.info('a standby is there');
        else this.log.warn('the standby is gone');
      },
      onEmpty: () => refuseLocalData(this.#loaded.config.storage.dataDir!),
    });
  }

  async #takeOver(standby: Standby): Promise<DatabaseTerm> {
    const { admin } = this.#loaded.config;
    this.#isStandingBy = false;
    this.#standby = 'none';
    if (admin.port !== undefined)
      this.#port ??= await openStandbyPort(admin, () => this.#isStandingBy);
    return standby
      .takeOver(this.#stopping.signal)
      .catch(error => Promise.reject(databaseError(this.#database, error)));
  }

  async #closePort(): Promise<void> {
    await this.#port?.close();
    this.#port = null;
  }

  #start(disk: Disk, dataId: string): Promise<Server> {
    return Server.startAlone(this.#loaded, this.log, systemClock, {
      disk,
      dataId,
      database: () => this.#facts,
      freeAdminPort: () => this.#closePort(),
    });
  }

  /** Resolves when the term has ended. Rejects if the server cannot start although the term lasts. */
  async #serve(term: DatabaseTerm): Promise<void> {
    const { signal } = this.#stopping;
    const stopped = Promise.withResolvers<void>();
    const onStop = (): void => stopped.resolve();
    const giveUp = (error: Error): void =>
      this.log.warn('this broker is no longer the active one', { reason: error.message });
    signal.addEventListener('abort', onStop);
    this.#hasTerm = true;
    let isPreloaded = false;
    try {
      if (signal.aborted) return;
      const warm = await this.#warmStart.promote(term);
      isPreloaded = warm !== null;
      this.#server = await (warm?.server ?? this.#start(term.disk, term.dataId));
      this.log.info('this broker is the active one', {
        database: this.#database.label,
        isPreloaded,
      });
      if (this.#hasStarted) this.onListening();
      this.#noteStarted();
      const error = await Promise.race([term.ended, this.#server.failed, stopped.promise]);
      if (error) giveUp(error);
    } catch (error) {
      // A preload may have missed records. The next term then makes an ordinary start.
      if (!term.isOver && !isPreloaded) throw error;
      giveUp(error as Error);
    } finally {
      signal.removeEventListener('abort', onStop);
      const server = this.#server;
      this.#server = null;
      this.#keep(server?.loaded ?? this.#loaded);
      await server?.close();
      await term.close();
      this.#hasTerm = false;
    }
  }

  /** The alarm about a loss lasts until the operator has removed the data that was kept. */
  get #facts(): StorageFacts['database'] {
    const { text, folder = null } = this.#loss ?? {};
    const loss = folder === null || existsSync(folder) ? text : undefined;
    return { error: this.#fault, loss, standby: this.#standby };
  }

  #keep(loaded: LoadedConfig): void {
    const { storage } = this.#loaded.config;
    this.#loaded = { ...loaded, config: { ...loaded.config, storage } };
  }

  #noteStarted(): void {
    this.#hasStarted = true;
    this.#started.resolve();
  }

  #onFault(error: Error | null): void {
    const { label: database, connection } = this.#database;
    const nowMs = systemClock.monotonicMs();
    const canWait = error instanceof DatabaseError && !error.needsOperator;
    if (error !== null && !canWait && !this.#hasStarted) throw error;
    if (error !== null) this.#isStandingBy = false;
    const fault = error ? databaseError(this.#database, error).message : undefined;
    if (fault === undefined && this.#fault !== undefined)
      this.log.info('the database works again', { database });
    else if (fault !== undefined && (this.#fault === undefined || nowMs >= this.#quietUntilMs)) {
      this.log.error(`${fault}; trying again`);
      this.#quietUntilMs = nowMs + repeatMs;
    }
    this.#fault = fault;
    const commits = connection.repeatedCommits - this.#loggedRepeats;
    if (commits > 0)
      this.log.warn('the database had lost its last commits; they are stored again', { commits });
    this.#loggedRepeats += commits;
    const risks = connection.acceptsLoss ? connection.risks.join(', ') : '';
    if (risks !== this.#risks && risks !== '')
      this.log.warn('acceptDataLoss is set, and the database can lose messages', { risks });
    this.#risks = risks;
  }
}

/** An empty database must not silently take the place of the data in the folder. */
async function refuseLocalData(dataDir: string): Promise<void> {
  if (!(await hasData(dataDir))) return;
  throw new Error(
    `it is empty, but ${resolve(dataDir)} holds data; move that in with ` +
      `"godwit store restore URL ${shellWord(resolve(dataDir))}", or choose another storage.dataDir`,
  );
}
