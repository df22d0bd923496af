/** The end of a route: a client's session, a reader, or anything else that takes messages. */
import type { QoS } from '@godwit/protocol';
import type { Message } from '../message/message.ts';
import type { PublishRun } from '../message/publish-run.ts';

/** The parts of a subscription that decide how a message is delivered. */
export interface DeliveryTerms {
  /** The filter as it was subscribed, including `$share/name/`. */
  readonly filter: string;
  readonly qos: QoS;
  readonly retainAsPublished: boolean;
  /** Encoded Subscription Identifier properties, or null. */
  readonly identifiers: Uint8Array | null;
  /** The receiver lacked the right to the subscription when it was last connected. */
  readonly isRefused?: boolean | undefined;
}

export interface Receiver {
  /** No Local compares this with the publisher's identifier. */
  readonly clientId: string;
  /** QoS 1 and 2 messages are stored for this receiver, so they never come as a run. */
  readonly isDurable: boolean;
  readonly isConnected?: boolean;
  /** The receiver stands for subscribers on another home. */
  readonly isRemote?: boolean;
  /** For another home: the filters for which none of its queues has room. */
  readonly fullFilters?: ReadonlySet<string>;
  /** The name of a reader in `Broker.readers`, on this home or on another. */
  readonly readerName?: string | undefined;
  /** Set if that reader has parts on several homes; see `ReaderOptions.part`. */
  readonly part?: 'first' | 'other' | undefined;
  /** Sends, queues or drops a message. Call `message.kept()` to hold it beyond this call. */
  offer(message: Message, terms: DeliveryTerms): void;
  /** Takes all messages of a run or none. @returns false to get them through {@link offer} */
  offerRun(run: PublishRun, terms: DeliveryTerms): boolean;
  /** Whether a QoS 1 or 2 message fits. Only `QueueGate` asks. Default: true. */
  hasRoomFor?(size: number): boolean;
  /** Whether its queue is short, but other holders have left no memory for a message of this size. */
  isCrowdedOut?(size: number): boolean;
  /** Its queue lies in memory, and continues on the disk now. */
  readonly isSpilling?: boolean;
  /** Called when a publisher is refused because {@link hasRoomFor} returned false. */
  reportFullQueue?(): void;
  /** Called after a QoS 1 or 2 will was offered, so that later QoS 0 does not overtake it. */
  noteWill?(will: Message): void;
  /** Whether to refuse the publisher under every policy; see `QueueGate.hasRefusingReader`. */
  refuses?(size: number): boolean;
  /** Resolves when its disk has caught up with its publishers; null unless that is far behind. */
  catchingUp?(): Promise<void> | null;
}

/** A receiver that can be a member of a shared subscription. */
export interface SharedReceiver extends Receiver {
  readonly isConnected: boolean;
  /** The receiver is connected, and neither its send buffer nor its queue is full. */
  readonly isReady: boolean;
  /** The receiver's window is full, and many more messages wait for it. */
  readonly isBehind?: boolean;
  /** How many more messages of a balanced group the receiver is ready for. */
  readonly jobRoom?: number;
  /** A remote receiver's home is linked, and this home's queue for it has room. */
  readonly isReachable?: boolean;
  /** The home of a remote receiver. */
  readonly peer?: object;
  /** A remote receiver's session is not stored, although its messages are stored on their way. */
  readonly isInMemory?: boolean;
  /** QoS 1 and 2 messages that are in flight or queued. */
  readonly load: number;
  readonly inflightMessages: number;
  /** Whether the receiver has the right to a message and can take its size. Default: true. */
  accepts?(message: Message, terms: DeliveryTerms): boolean;
  /**
   * Sends or queues a message.
   * @param mustStore the message has to be stored on its way to another home
   * @returns false if another member should get it instead
   */
  take(message: Message, terms: DeliveryTerms, mustStore?: boolean): boolean;
  /** Sends a run of one QoS 0 packet while `isReady`. @returns false to get it through {@link take} */
  takePacket?(packet: PublishRun, terms: DeliveryTerms): boolean;
}
