/**
 * The QoS 1 and 2 messages that a session has missed because its queue was full. Once the client has
 * caught up, it gets the retained values that changed meanwhile, and the next message has the count
 * in the user property `skipped`. A stored session's record carries the gap over a restart.
 */
import type { QoS } from '@godwit/protocol';
import type { Message } from '../../message/message.ts';
import { mayHaveSkipped, skippedProperty } from '../../message/skipped-property.ts';
import { isFormerFilter } from '../../routing/former-filter.ts';
import type { RetainedWalk } from '../../routing/other-homes.ts';
import type { DeliveryTerms } from '../../routing/receiver.ts';
import { isFeedTopic, takesMessages } from '../../routing/reserved-topic.ts';
import type { Subscription } from '../../routing/subscription.ts';
import { type FeedContext, type FeedOwner, retainedWalk } from '../retained-feed.ts';

/** A session as its gap sees it. */
interface GapOwner extends FeedOwner {
  readonly clientId: string;
  readonly context: FeedContext & {
    readonly durability: {
      saveGap(session: GapOwner): void;
    } | null;
  };
  gap: Gap | undefined;
  mayReceive(message: Message): boolean;
  sendRetained(
    subscription: Subscription,
    walk: RetainedWalk,
    queuedTopics: null,
    isWanted: (message: Message) => boolean,
  ): void;
}

export class Gap {
  /** The missed messages that the client has not been told of. */
  #skipped = 0;
  /** The calendar times between which the missed values were retained; null if none was missed. */
  #retained: { fromSeconds: number; toSeconds: number } | null = null;
  /** The stored delivery that tells the count. The count stays until the client acknowledges it. */
  #carrier: { readonly number: number; readonly count: number; isSent: boolean } | null = null;
  readonly #session: GapOwner;

  private constructor(session: GapOwner) {
    this.#session = session;
  }

  /**
   * Notes a message that a session has missed.
   * @param retained `now` for a message that is being retained; `earlier` if it may have been
   *   retained at any time
   */
  static add(session: GapOwner, retained: 'now' | 'earlier' | null): void {
    session.gap ??= new Gap(session);
    session.gap.#add(retained);
  }

  /** Gives a session the gap of {@link toStored}. It counts as lasting until the client catches up. */
  static restore(session: GapOwner, stored: string): void {
    const [skipped, fromSeconds] = stored.split(' ').map(Number);
    const gap = new Gap(session);
    gap.#skipped = skipped;
    if (fromSeconds !== undefined) gap.#retained = { fromSeconds, toSeconds: Infinity };
    session.gap = gap;
  }

  toStored(): string {
    return `${this.#skipped}${this.#retained === null ? '' : ` ${this.#retained.fromSeconds}`}`;
  }

  /** Starts to send the missed retained values. Call it when nothing else waits for the client. */
  catchUp(): void {
    const session = this.#session;
    const missed = this.#retained;
    if (missed === null) return;
    this.#retained = null;
    this.#changed();
    // The time of a value is that of its home, whose calendar may differ.
    const hasOwnTimes = session.context.homes?.isAlone !== false;
    for (const subscription of session.subscriptions.values()) {
      const { filter, qos, noLocal } = subscription;
      if (qos === 0 || takesMessages(filter) || isFeedTopic(filter) || isFormerFilter(filter))
        continue;
      const wasMissed = ({ qos, publisher, retainedAtSeconds: seconds }: Message): boolean =>
        qos > 0 &&
        !(noLocal && publisher === session.clientId) &&
        (!hasOwnTimes ||
          seconds === 0 ||
          (missed.fromSeconds <= seconds && seconds <= missed.toSeconds));
      session.sendRetained(subscription, retainedWalk(session, filter), null, wasMissed);
    }
  }

  /**
   * The properties to add to a message that the session is about to take: its Subscription
   * Identifiers, and the count of the gap if the client has caught up. An entry of the log can hold
   * only identifiers, so a stored session's message gets the count from {@link sending}.
   */
  propertiesFor(
    message: Message,
    qos: QoS,
    { identifiers, filter }: DeliveryTerms,
  ): Uint8Array | null {
    const session = this.#session;
    if (this.#skipped === 0 || qos === 0 || !session.takesMore || this.#carrier?.isSent)
      return identifiers;
    this.#carrier = null;
    // A stream counts its own gaps, and a subscriber reads only the last property of the name.
    if (isFeedTopic(filter) || mayHaveSkipped(message) || !session.mayReceive(message))
      return identifiers;
    if (session.durable !== null) {
      this.#carrier = { number: session.queue.added, count: this.#skipped, isSent: false };
      return identifiers;
    }
    const properties = this.#withCount(message, qos, identifiers, this.#skipped);
    if (properties !== identifiers) this.#told(this.#skipped);
    return properties;
  }

  /** The properties to add to the stored delivery with this number, each time that it is sent. */
  sending(
    number: number,
    message: Message,
    qos: QoS,
    identifiers: Uint8Array | null,
  ): Uint8Array | null {
    const carrier = this.#carrier;
    if (carrier?.number !== number) return identifiers;
    const properties = this.#withCount(message, qos, identifiers, carrier.count);
    carrier.isSent = properties !== identifiers;
    return properties;
  }

  /** The stored delivery with this number has been acknowledged or dropped. */
  ended(number: number): void {
    const carrier = this.#carrier;
    if (carrier?.number !== number) return;
    this.#carrier = null;
    if (carrier.isSent) this.#told(carrier.count);
  }

  /** @returns `identifiers` if the count would make the packet too large for the client */
  #withCount(
    message: Message,
    qos: QoS,
    identifiers: Uint8Array | null,
    count: number,
  ): Uint8Array | null {
    const property = skippedProperty(count);
    const properties = identifiers === null ? property : Buffer.concat([property, identifiers]);
    return this.#session.outlet!.fits?.(message, qos, properties) === false
      ? identifiers
      : properties;
  }

  #told(count: number): void {
    this.#skipped -= count;
    this.#changed();
  }

  #add(retained: 'now' | 'earlier' | null): void {
    this.#skipped += 1;
    const before = this.#retained?.fromSeconds;
    if (retained !== null) {
      const nowSeconds = Math.floor(this.#session.context.clock.calendarMs() / 1000);
      this.#retained = {
        fromSeconds: retained === 'earlier' ? 0 : Math.min(before ?? nowSeconds, nowSeconds),
        // A value gets its time just after it was routed.
        toSeconds: Math.max(this.#retained?.toSeconds ?? 0, nowSeconds + 1),
      };
    }
    // A write at each doubling keeps at least half of the count over a crash.
    if (Number.isInteger(Math.log2(this.#skipped)) || this.#retained?.fromSeconds !== before)
      this.#changed();
  }

  /** Stores the gap, but only after the messages that tell the client of it. */
  #changed(): void {
    const session = this.#session;
    if (this.#skipped === 0 && this.#retained === null) session.gap = undefined;
    const { durable, context } = session;
    if (durable !== null)
      context.clock.defer(() => durable.afterSettled(() => context.durability!.saveGap(session)));
  }
}
