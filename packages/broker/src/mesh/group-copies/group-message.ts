/** What two homes say about the QoS 1 messages of shared groups whose sender keeps a copy. */
import type { Message } from '../../message/message.ts';

/** The receiver tells the sender the numbers of messages that members have acknowledged. */
export const doneService = '$jobs-done';
/** The sender asks the receiver for its {@link CopiesState}. */
export const stateService = '$jobs-state';

export interface GroupMessage {
  readonly message: Message;
  /** The group's filter, including `$share/`. */
  readonly filter: string;
}

/** The messages of one sender at their receiver. Numbers grow in the order of sending. */
export interface CopiesState {
  /** The first message that the receiver got since its start; null for none. */
  readonly first: number | null;
  /** The messages that are still only in the receiver's memory. */
  readonly open: readonly number[];
}
