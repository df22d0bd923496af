/** Works out from the records of all homes what a lost share map has said. */
import type { ArchiveRecord, ShareMap } from '@godwit/broker';
import { firstShareMap, homeOwner, isInternalOwner, shareOf } from '@godwit/broker/internal';

/** The names of the records that a home keeps of a peer, and of shares that are moving. */
const peerRecord = /^\0home\/(\d+)$/;
const moveRecord = /^\0moving\/\d+\/(.*)$/;

/** What one home stores. */
interface Holdings {
  /** The number of records, by share. */
  readonly counts: Map<number, number>;
  /** Shares that were moving. A broker deletes these from a home that does not own them. */
  readonly moving: Set<number>;
  /** The client identifiers of the home's sessions, without those that the broker keeps itself. */
  readonly clients: Set<string>;
}

export class ShareCensus {
  /** The homes that any home knows of. */
  readonly peers: Set<string> = new Set();
  readonly #homes: Map<string, Holdings> = new Map();

  /** Counts a record. A session must come before its messages. */
  add(home: string, record: ArchiveRecord): void {
    const holdings = this.#homes.get(home) ?? {
      counts: new Map(),
      moving: new Set(),
      clients: new Set(),
    };
    this.#homes.set(home, holdings);
    const { counts, moving, clients } = holdings;
    const count = (key: string): void =>
      void counts.set(shareOf(key), (counts.get(shareOf(key)) ?? 0) + 1);
    if (record.kind === 'retained' && !/^\$SYS(\/|$)/.test(record.topic)) count(record.topic);
    if (record.kind === 'message') {
      for (const { clientId } of record.targets) if (clients.has(clientId)) count(clientId);
    }
    if (record.kind !== 'session') return;
    if (record.owner === homeOwner) {
      const peer = peerRecord.exec(record.clientId)?.[1];
      if (peer !== undefined) this.peers.add(peer);
      for (const share of moveRecord.exec(record.clientId)?.[1].split(',') ?? [])
        moving.add(Number(share));
    } else if (!isInternalOwner(record.owner)) {
      clients.add(record.clientId);
      count(record.clientId);
    }
  }

  /** A map that gives each share to the home that stores it, and spreads the empty ones evenly. */
  map(homes: readonly string[]): ShareMap {
    const even = firstShareMap(homes);
    const owners = even.owners.map((evenOwner, share) => {
      const claims = homes.map(home => {
        const { counts, moving } = this.#homes.get(home) ?? {};
        const count = counts?.get(share) ?? 0;
        // Of two copies of a moving share, the larger one is complete.
        return count > 0 && !moving?.has(share) ? Number.POSITIVE_INFINITY : count;
      });
      const best = Math.max(...claims);
      return best === 0 ? evenOwner : claims.indexOf(best);
    });
    return { ...even, owners };
  }
}
