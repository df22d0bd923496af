/** What two homes say about jobs: QoS 1 messages of shared groups whose sender keeps a copy. */
import type { Message } from '../../message/message.ts';

/** The receiver tells the sender the numbers of jobs that members have acknowledged. */
export const doneService = '$jobs-done';
/** The sender asks the receiver for its {@link JobsState}. */
export const stateService = '$jobs-state';

export interface Job {
  readonly message: Message;
  /** The group's filter, including `$share/`. */
  readonly filter: string;
}

/** The jobs of one sender at their receiver. Numbers grow in the order of sending. */
export interface JobsState {
  /** The first job that the receiver got since its start; null for none. */
  readonly first: number | null;
  /** The jobs that are still only in the receiver's memory. */
  readonly open: readonly number[];
}
