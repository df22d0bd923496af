/** The logs of one cluster on NATS JetStream, and the channel on which its nodes report. */
import type { Logs } from '@godwit/storage-local/replicated';
import { NatsLog } from './nats-log.ts';
import { connectionFaults } from './server-checks.ts';
import { type PoolOptions, ServerPool, type ServerState } from './server-pool.ts';

export interface NatsOptions extends PoolOptions {
  /** Name of the cluster: lower-case letters, digits and hyphens. */
  readonly name: string;
  /** Receives what any node passes to `announce`, possibly several times. */
  readonly onAnnouncement?: (text: string) => void;
}

export class NatsLogs implements Logs {
  readonly home: NatsLog;
  readonly #options: NatsOptions;
  readonly #pool: ServerPool;

  /** Connects in the background, and reconnects until `close`. */
  constructor(options: NatsOptions) {
    this.#options = options;
    this.#pool = new ServerPool(options, connection =>
      connection.subscribe(this.#subject('nodes'), {
        callback: (error, message) => {
          if (error === null) options.onAnnouncement?.(message.string());
        },
      }),
    );
    this.home = new NatsLog(this.#pool, options.clock, this.#subject('home'), 1);
  }

  get servers(): readonly ServerState[] {
    return this.#pool.states;
  }

  /** Why connected servers are unfit for a cluster, as far as their greetings tell. */
  get faults(): readonly string[] {
    return connectionFaults(this.servers);
  }

  of(prefix: string): NatsLog {
    // Stream names become folder names, on file systems that may ignore case.
    const token = prefix.replace(/[^a-z0-9-]/g, other => `_${other.charCodeAt(0).toString(16)}_`);
    return new NatsLog(this.#pool, this.#options.clock, this.#subject(`files.${token}`), -1);
  }

  /** Sends `text` to all nodes. It needs no quorum, is not stored, and may be lost. */
  announce(text: string): void {
    this.#pool.use(async to => to.publish(this.#subject('nodes'), text)).catch(() => {});
  }

  /**
   * Moves the leaders of the logs off slow servers and off the server named `own`, so that one
   * machine's death does not cost both a takeover and an election.
   *
   * @returns the names of the servers that lead a log, and of those that are behind in one
   */
  async placeLeaders(
    prefixes: readonly string[],
    own: string,
  ): Promise<{ readonly leaders: readonly string[]; readonly behind: readonly string[] }> {
    const cost = (name: string): number => {
      const server = this.servers.find(other => other.name === name);
      if (server === undefined || server.error !== null || server.isSlow) return 2;
      return name === own ? 1 : 0;
    };
    const leaders = new Set<string>();
    const behind = new Set<string>();
    for (const log of [...prefixes.map(prefix => this.of(prefix)), this.home]) {
      const { leader, replicas = [] } = await log.placement();
      if (leader === undefined) continue;
      for (const { name, current } of replicas) if (!current) behind.add(name);
      const current = replicas.filter(replica => replica.current).map(({ name }) => name);
      const [best] = [leader, ...current].sort((a, b) => cost(a) - cost(b));
      if (best !== leader) await log.moveLeader(best);
      // Talking to the leader of the first log saves each append a hop.
      if (leaders.size === 0) this.#pool.prefer(best);
      leaders.add(best);
    }
    return { leaders: [...leaders], behind: [...behind] };
  }

  close(): Promise<void> {
    return this.#pool.close();
  }

  #subject(rest: string): string {
    return `godwit.${this.#options.name}.${rest}`;
  }
}
