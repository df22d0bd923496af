/** Chooses the three log servers of each home: evenly, and with few moves from where the logs are. */
import { spreadReplicas } from '@godwit/cluster-nats';
import type { Members } from './members.ts';

type Holders = Members['holders'];

/**
 * @param servers the names of at least three servers
 * @returns the servers of the homes 0 to `homes - 1`; the first of each should lead the logs
 */
export function spreadLogs(before: Holders, homes: number, servers: readonly string[]): Holders {
  const sets = Array.from({ length: homes }, (_, home) =>
    (before[home] ?? []).filter(server => servers.includes(server)),
  );
  const loads = new Map(servers.map(server => [server, 0]));
  const count = (server: string, change: number): void =>
    void loads.set(server, loads.get(server)! + change);
  const byLoad = (): string[] => servers.toSorted((a, b) => loads.get(a)! - loads.get(b)!);
  for (const server of sets.flat()) count(server, 1);
  for (const set of sets) {
    while (set.length < spreadReplicas) {
      set.push(byLoad().find(server => !set.includes(server))!);
      count(set.at(-1)!, 1);
    }
  }
  for (;;) {
    const [idlest, busiest] = [byLoad()[0], byLoad().at(-1)!];
    if (loads.get(busiest)! - loads.get(idlest)! <= 1) break;
    const set = sets.findLast(one => one.includes(busiest) && !one.includes(idlest))!;
    set[set.indexOf(busiest)] = idlest;
    count(busiest, -1);
    count(idlest, 1);
  }
  return Object.fromEntries(withLeadersFirst(sets, servers.length).entries());
}

/** The first server leads and serves the standbys, so each should come first equally often. */
function withLeadersFirst(sets: readonly string[][], serverCount: number): string[][] {
  const leadsMax = Math.ceil(sets.length / serverCount);
  const leaders: string[] = [];
  const ledBy = (server: string): number[] =>
    leaders.flatMap((leader, home) => (leader === server ? home : []));
  /** Gives the home a leader with room. It may first move other homes to make that room. */
  const place = (home: number, tried: Set<string>): boolean => {
    const leader =
      sets[home].find(server => ledBy(server).length < leadsMax) ??
      sets[home].find(
        server =>
          !tried.has(server) && ledBy(server).some(other => place(other, tried.add(server))),
      );
    if (leader !== undefined) leaders[home] = leader;
    return leader !== undefined;
  };
  for (const [home, set] of sets.entries()) if (!place(home, new Set())) leaders[home] = set[0];
  return sets.map((set, home) => [leaders[home], ...set.filter(one => one !== leaders[home])]);
}
