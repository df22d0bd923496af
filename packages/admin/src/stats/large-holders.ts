/** Describes the largest holders of memory for the operator, each with the command that frees it. */
import type { Broker, LargeHolder } from '@godwit/broker';
import { shellWord } from '@godwit/runtime';

/** A session, user or subtree of retained topics that holds much memory. */
export interface ShownHolder extends LargeHolder {
  readonly description: string;
  /** The command line that deletes the holder's data; null if there is none. */
  readonly command: string | null;
}

/** Clients choose the names. A longer name, or one that could disturb a terminal, gets no command. */
const nameLengthMax = 200;
const unprintable = /\p{C}/gu;
/** Upper bound on the holders that the status lists. */
const listedMax = 9;
/** A polled status searches for at most one part in this many of the time. An alarm searches more often. */
const restFactor = 200;

/** The search visits everything, so the status leaves it out while half of the pool is free. */
export async function holdersForStatus({ memory, inspector }: Broker): Promise<ShownHolder[]> {
  if (inspector.phase === 'starting') return [];
  const used = Object.values(memory.holders).reduce((sum, bytes) => sum + bytes, 0);
  if (2 * used < memory.poolBytes) return [];
  return shownHolders(await inspector.largestHolders.find(restFactor));
}

/** Adds up the holders that several homes have named, and describes them, the largest first. */
export function shownHolders(all: readonly LargeHolder[]): ShownHolder[] {
  const parts = Map.groupBy(all, ({ kind, name }) => `${kind} ${name}`);
  return Array.from(parts.values(), same => same.reduce(added))
    .sort((a, b) => b.bytes - a.bytes)
    .slice(0, listedMax)
    .map(holder => {
      const name = holder.name.slice(0, nameLengthMax).replace(unprintable, '?');
      const command = name === holder.name ? commandOf(holder) : null;
      return { ...holder, description: descriptionOf({ ...holder, name }), command };
    });
}

function added(a: LargeHolder, b: LargeHolder): LargeHolder {
  const longestQueue = Math.max(a.longestQueue ?? 0, b.longestQueue ?? 0) || undefined;
  return { ...a, bytes: a.bytes + b.bytes, count: a.count + b.count, longestQueue };
}

function descriptionOf({ kind, name, count }: LargeHolder): string {
  const number = count.toLocaleString('en');
  if (kind === 'session') return `the session ${name}`;
  if (kind === 'subtree')
    return `${number} retained ${count === 1 ? 'message' : 'messages'} in ${name}`;
  return `${number} offline sessions of ${name === '' ? 'anonymous clients' : `the user ${name}`}`;
}

function commandOf({ kind, name, longestQueue }: LargeHolder): string | null {
  const argument = `${name.startsWith('-') ? '-- ' : ''}${shellWord(name)}`;
  if (kind === 'session') return `godwit ctl end ${argument}`;
  // The broker keeps its own records below `$`.
  if (kind === 'subtree') return name.startsWith('$') ? null : `godwit ctl unretain ${argument}`;
  const owner = name === '' ? '--anonymous' : `--owner ${shellWord(name)}`;
  // Sleeping devices may share the login, and their short queues must stay.
  const length = longestQueue ? ` --queued-min ${Math.ceil(longestQueue / 10)}` : '';
  return `godwit ctl end-offline ${owner}${length}`;
}
