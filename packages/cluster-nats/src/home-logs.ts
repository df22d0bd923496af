/** The logs of one home on NATS JetStream: its home record and its files. */
import type { Clock } from '@godwit/runtime';
import type { HomeLogs as HomeLogsPort } from '@godwit/storage-local/replicated';
import { NatsLog } from './nats-log.ts';
import type { ServerPool } from './server-pool.ts';

export class HomeLogs implements HomeLogsPort {
  readonly home: NatsLog;
  readonly #pool: ServerPool;
  readonly #clock: Clock;
  readonly #subject: string;

  /** @param subject the start of the subjects of these logs */
  constructor(pool: ServerPool, clock: Clock, subject: string) {
    this.#pool = pool;
    this.#clock = clock;
    this.#subject = subject;
    this.home = new NatsLog(pool, clock, `${subject}.home`, 1);
  }

  of(prefix: string): NatsLog {
    // Stream names become folder names, on file systems that may ignore case.
    const token = prefix.replace(/[^a-z0-9-]/g, other => `_${other.charCodeAt(0).toString(16)}_`);
    return new NatsLog(this.#pool, this.#clock, `${this.#subject}.files.${token}`, -1);
  }

  async placeLeaders(
    prefixes: readonly string[],
    own: string,
  ): Promise<{ readonly leaders: readonly string[]; readonly behind: readonly string[] }> {
    const cost = (name: string): number => {
      const server = this.#pool.states.find(other => other.name === name);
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
}
