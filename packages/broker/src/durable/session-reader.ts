/** What the accept path knows of a reader. A reader takes the place of a durable session's queue. */
import type { EntryView } from '../format/entry-format.ts';
import type { OutboundProgress } from '../format/progress-mark.ts';

export interface SessionReader {
  /** A message of this size is on its way to the disk. `timeMs` is the time in its entry. */
  offered(size: number, timeMs: number): void;
  /** The entry at position `at` is durable. */
  arrived(entry: EntryView, at: number): void;
  progress(): OutboundProgress;
}
