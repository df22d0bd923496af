/** What the accept path knows of a reader. A reader takes the place of a durable session's queue. */
import type { EntryView } from '../format/entry-format.ts';
import type { OutboundProgress } from '../format/progress-mark.ts';
import type { Message } from '../message/message.ts';

/** The data format that has readers, arrival times and streams. */
export const readersFormat = 3;

/** The owner on record of a reader's session. No user name can contain U+0000. */
export const readerOwner = '\0reader';

export interface SessionReader {
  /** Whether the reader is full and wants a message of this size to be refused. */
  refuses(size: number): boolean;
  /** Has the accept log store a message of any QoS for the reader. */
  take(message: Message): void;
  /** A message of this size is on its way to the disk. */
  offered(size: number): void;
  /** The entry at position `at` is durable. */
  arrived(entry: EntryView, at: number): void;
  progress(): OutboundProgress;
}
