/** The note that names the last commit to an installation's records. It is stored as JSON. */
import { EngineError } from '@godwit/storage';

interface Moment {
  /** The number of commits so far. */
  readonly revision: number;
  /** The writer's clock at the commit. Only messages for people use it. */
  readonly wallMs: number;
}

export interface Head extends Moment {
  /** Random identity of the writer's term. The commits of one term never branch. */
  readonly writer: string;
  /** The commit from which the writer took over, or which it has restored. */
  readonly base: Moment;
}

/** The head of a database that has no data of the installation. */
export const noHead: Head = {
  writer: '',
  revision: 0,
  wallMs: 0,
  base: { revision: 0, wallMs: 0 },
};

export function headText(head: Head): string {
  return head.revision === 0 ? '' : JSON.stringify(head);
}

/** @throws EngineError `corrupt` */
export function parseHead(text: string): Head {
  try {
    return text === '' ? noHead : JSON.parse(text);
  } catch (cause) {
    throw new EngineError('corrupt', 'its head record is not JSON', { cause });
  }
}

/** Whether `found` is an earlier state of the history of `known`, to which nobody has added since. */
export function isEarlier(found: Head, known: Head): boolean {
  if (found.writer === known.writer) return found.revision < known.revision;
  return found.revision <= known.base.revision && found.wallMs <= known.base.wallMs;
}

/** Says which commits up to `known` a database with `found` lacks; null if it has them all. */
export function lossBetween(known: Head, found: Head): string | null {
  const isSameTerm = found.writer === known.writer;
  if ((isSameTerm ? found : found.base).revision >= known.revision) return null;
  const kept = isSameTerm || found.wallMs < known.wallMs ? found : found.base;
  const until = new Date(known.wallMs).toISOString();
  if (kept.revision === 0)
    return `all data is gone that was stored up to ${until}, except for what was restored`;
  const since = new Date(kept.wallMs).toISOString();
  return `all messages, acknowledgements and changes are gone that were stored between ${since} and ${until}`;
}
