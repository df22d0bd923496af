/** Tracks which messages of one home's streams, queues and flows a repair has saved. */
import type { ArchivedChunk, ArchiveRecord } from '@godwit/broker';
import {
  backlogName,
  groupOwner,
  homeOwner,
  isInternalOwner,
  readerKey,
} from '@godwit/broker/internal';

export type SavedRecord = ArchiveRecord | ArchivedChunk;

/** The message numbers from `first` up to, but not including, `end`. */
type Range = [first: number, end: number];

interface Backlog {
  /** The saved messages. Ranges overlap where both the accept log and a chunk have a message. */
  readonly stored: Range[];
  /** The messages that are delivered, finished or past their retention. */
  readonly done: Range[];
}

const backlogPattern = /^(flow|stream|queue|dead)-/;

export class SavedBacklogs {
  readonly #byName: Map<string, Backlog> = new Map();
  readonly #byClientId: Map<string, Backlog> = new Map();

  /** Notes a saved record. Add the sessions before the messages. */
  add(record: SavedRecord): void {
    if (record.kind === 'chunk') {
      append(this.#backlog(record.stream).stored, record.first, record.count);
    } else if (record.kind === 'message') {
      for (const { clientId, number } of record.targets) {
        const backlog = this.#byClientId.get(clientId);
        if (backlog !== undefined) append(backlog.stored, number, 1);
      }
    } else if (record.kind === 'session' && isReader(record.owner)) {
      const backlog = this.#backlog(backlogName(readerKey(record.clientId)));
      this.#byClientId.set(record.clientId, backlog);
      backlog.done.push([0, record.sentUpTo + 1]);
      for (const [first, last] of record.finished ?? []) backlog.done.push([first, last + 1]);
    }
  }

  /** The number of saved messages that streams, queues and flows still need. */
  get total(): number {
    return this.#byName
      .keys()
      .filter(name => backlogPattern.test(name))
      .reduce((sum, name) => sum + this.count(name, 0, Infinity).saved, 0);
  }

  /**
   * Counts the messages in one range of a backlog's numbers.
   * @returns `done`, the messages that nobody needs any more, and `saved`, the needed ones that survive
   */
  count(name: string, first: number, count: number): { saved: number; done: number } {
    const backlog = this.#backlog(name);
    const done = covered(backlog.done, first, first + count);
    const saved = covered([...backlog.stored, ...backlog.done], first, first + count) - done;
    return { saved, done };
  }

  #backlog(name: string): Backlog {
    const backlog = this.#byName.get(name) ?? { stored: [], done: [] };
    this.#byName.set(name, backlog);
    return backlog;
  }
}

/** Whether a session with this owner holds the messages of a stream, queue or flow. */
export function isReader(owner: string | null): boolean {
  return isInternalOwner(owner) && owner !== homeOwner && owner !== groupOwner;
}

function append(ranges: Range[], first: number, count: number): void {
  const last = ranges.at(-1);
  if (last?.[1] === first) last[1] += count;
  else ranges.push([first, first + count]);
}

/** Counts the numbers from `first` and below `end` that are in at least one of the ranges. */
function covered(ranges: readonly Range[], first: number, end: number): number {
  let count = 0;
  let next = first;
  for (const [from, to] of ranges.toSorted((a, b) => a[0] - b[0])) {
    count += Math.max(0, Math.min(to, end) - Math.max(from, next));
    next = Math.max(next, to);
  }
  return count;
}
