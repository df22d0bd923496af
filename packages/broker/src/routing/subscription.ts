/**
 * One filter of one session, or several of one session and identifier that match the same topic merged
 * into one.
 */
import type { QoS } from '@godwit/protocol';
import { encodeIdentifiers } from '../message/subscription-identifiers.ts';
import type { DeliveryTerms, Receiver, SharedReceiver } from './receiver.ts';

/** What a client may say about a subscription. */
export interface SubscriptionOptions {
  readonly qos: QoS;
  readonly noLocal: boolean;
  readonly retainAsPublished: boolean;
  /** Subscription Identifier; 0 when there is none. */
  readonly identifier: number;
}

export class Subscription<Target extends Receiver = Receiver> implements DeliveryTerms {
  readonly receiver: Target;
  /** As subscribed, with `$share/name/` where it is shared. */
  readonly filter: string;
  qos: QoS;
  noLocal: boolean;
  retainAsPublished: boolean;
  /** Subscription Identifier; 0 when there is none, and in a merged one. */
  identifier: number;
  /** Encoded Subscription Identifier properties that go with each message, or null. */
  identifiers: Uint8Array | null;
  /** The subscriptions this one was merged from, or null. */
  readonly parts: readonly Subscription[] | null;
  /** Place among the members of its filter or shared group; -1 while in none. */
  position: number;

  constructor(
    receiver: Target,
    filter: string,
    options: SubscriptionOptions,
    parts: readonly Subscription[] | null,
  ) {
    this.receiver = receiver;
    this.filter = filter;
    this.qos = options.qos;
    this.noLocal = options.noLocal;
    this.retainAsPublished = options.retainAsPublished;
    this.identifier = options.identifier;
    this.identifiers = encodeIdentifier(options.identifier);
    this.parts = parts;
    this.position = -1;
  }

  /** Its messages are not just as they came: they bear identifiers, or are kept from their sender. */
  get isSpecial(): boolean {
    return this.identifiers !== null || this.noLocal;
  }

  /** Its messages with QoS 1 and 2 have to be stored. */
  get isStored(): boolean {
    return this.qos > 0 && this.receiver.isDurable;
  }

  /** Only the router may call this: it knows who has to hear of it. */
  replace(options: SubscriptionOptions): void {
    this.qos = options.qos;
    this.noLocal = options.noLocal;
    this.retainAsPublished = options.retainAsPublished;
    this.identifier = options.identifier;
    this.identifiers = encodeIdentifier(options.identifier);
  }
}

/** A subscription in a shared group. */
export type Member = Subscription<SharedReceiver>;

/**
 * Subscriptions of one session that overlap, as one: a single copy with the highest QoS. Only those
 * with the same identifier, or none, are: programs that look up by it who is meant, such as Node-RED,
 * do not expect several. [MQTT-3.3.4-2] [MQTT-3.3.4-4]
 */
export function mergeSubscriptions(parts: readonly Subscription[]): Subscription {
  let qos: QoS = 0;
  let noLocal = false;
  let retainAsPublished = false;
  let identifierBytes = 0;
  for (const part of parts) {
    if (part.qos > qos) qos = part.qos;
    noLocal ||= part.noLocal;
    retainAsPublished ||= part.retainAsPublished;
    identifierBytes += part.identifiers?.length ?? 0;
  }
  const { receiver, filter } = parts[0];
  const merged = new Subscription(
    receiver,
    filter,
    { qos, noLocal, retainAsPublished, identifier: 0 },
    parts,
  );
  if (identifierBytes > 0) {
    const identifiers = new Uint8Array(identifierBytes);
    let at = 0;
    for (const part of parts) {
      if (part.identifiers === null) continue;
      identifiers.set(part.identifiers, at);
      at += part.identifiers.length;
    }
    merged.identifiers = identifiers;
  }
  return merged;
}

/**
 * What `subscription` is for a message of its own client: null when No Local keeps it away.
 * [MQTT-3.8.3-3]
 */
export function withoutNoLocal(subscription: Subscription): Subscription | null {
  if (subscription.parts === null) return subscription.noLocal ? null : subscription;
  const others = subscription.parts.filter(part => !part.noLocal);
  if (others.length === 0) return null;
  return others.length === 1 ? others[0] : mergeSubscriptions(others);
}

function encodeIdentifier(identifier: number): Uint8Array | null {
  return identifier === 0 ? null : encodeIdentifiers([identifier]);
}
