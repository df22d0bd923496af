/**
 * Tracks the messages owed and sent to one session. Knows connections only by number, and is
 * independent of the broker's data structures.
 */
import { never, type Published } from './published.ts';
import {
  type Entitlement,
  entitlement,
  type Request,
  type SubscriptionModel,
} from './subscription-model.ts';

/** A PUBLISH that went out with QoS 1 or 2. */
export interface Flight {
  readonly message: Published | null;
  readonly qos: 1 | 2;
  /** Number of the connection that last carried the PUBLISH. */
  connection: number;
  /** The client's answer has come; with QoS 2, PUBREC. */
  isReceived: boolean;
  /** True if the broker may never have processed the client's answer. */
  isHeld: boolean;
  /** With QoS 2, PUBREL has gone out. */
  isReleased: boolean;
  /** Whether PUBACK or PUBCOMP has arrived. */
  isOver: boolean;
  /** How often the broker had crashed by then. */
  crashes: number;
}

/** Counts the deliveries of one message that were started for the session. */
interface Begun {
  count: number;
  /** Number of deliveries started with QoS 2. */
  exact: number;
  crashes: number;
}

export class SessionModel {
  readonly clientId: string;
  readonly startedAt: number;
  readonly startedMs: number;
  /** Whether the session outlives its connection and a broker restart. */
  isDurable: boolean;
  readonly subscriptions: SubscriptionModel[];
  /** Outgoing QoS 1 and 2 messages, by packet identifier. */
  readonly flights: Map<number, Flight>;
  /** Messages that the session must still receive. */
  readonly due: Set<Published>;
  /** Names of the messages that the client has acknowledged. */
  readonly got: Set<string>;
  /** True if the broker's state of the session is uncertain, which relaxes the checks. */
  isVague: boolean;
  /** The lowest Maximum Packet Size of its connections, infinite where none had one. */
  sizeLeast: number;
  /** The Maximum Packet Size of each closed connection that had one, and the event of its end. */
  readonly pastSizeLimits: { sizeMax: number; until: number }[] = [];
  /** By message, the further copies that may have filled a gap. */
  readonly fills: Map<string, number> = new Map();
  /** The Session Expiry Interval. */
  expirySeconds: number;
  /** Earliest and latest end of the session if the client stays away; infinite while connected. */
  endsFromMs: number;
  endsByMs: number;
  endedAt: number;
  /** When the session's expiry last changed. A crash soon afterwards may undo the change. */
  changedMs: number;
  /** When a restart began the expiry interval. After a crash soon afterwards, it begins again. */
  recoveredMs: number = Number.NEGATIVE_INFINITY;
  readonly #begun: Map<string, Begun>;
  /** Order of the last message begun, by publisher, topic and QoS. */
  readonly #lastOrder: Map<string, number>;

  constructor(clientId: string, startedAt: number, startedMs: number, expirySeconds: number) {
    this.clientId = clientId;
    this.startedAt = startedAt;
    this.startedMs = startedMs;
    this.isDurable = expirySeconds > 0;
    this.subscriptions = [];
    this.flights = new Map();
    this.due = new Set();
    this.got = new Set();
    this.isVague = false;
    this.sizeLeast = never;
    this.expirySeconds = expirySeconds;
    this.endsFromMs = Number.POSITIVE_INFINITY;
    this.endsByMs = Number.POSITIVE_INFINITY;
    this.endedAt = never;
    this.changedMs = startedMs;
    this.#begun = new Map();
    this.#lastOrder = new Map();
  }

  /**
   * Packet identifiers for which PUBREL is owed.
   *
   * @param crashes the broker's crash count
   * @param mayDrop whether full queues may drop messages
   */
  unreleased(crashes: number, mayDrop: boolean): number[] {
    const owed = [...this.flights].filter(([, flight]) => {
      const { message, qos, isReceived, isReleased, isOver } = flight;
      // A crash may requeue the message, which can then expire or be dropped.
      const mayBeGone = flight.crashes !== crashes && (mayDrop || message?.expiresAtMs !== 0);
      return qos === 2 && isReceived && !isReleased && !isOver && !mayBeGone;
    });
    return owed.map(([packetId]) => packetId);
  }

  /** Whether a SUBACK has promised that the session is stored. */
  get isOnRecord(): boolean {
    return this.subscriptions.some(({ requests }) =>
      requests.some(({ grantedAt }) => grantedAt !== never),
    );
  }

  entitlement(message: Published, keptAt?: number): Entitlement {
    return entitlement(this.subscriptions, message, this.clientId, keptAt);
  }

  /** The subscription that a SUBSCRIBE or UNSUBSCRIBE of `filter` is about. */
  current(filter: string): SubscriptionModel | undefined {
    return this.subscriptions.findLast(one => one.filter === filter && one.leavingAt === never);
  }

  /** Notes a crash of the session's home, while there are other homes. */
  restartFeeds(): void {
    for (const request of this.subscriptions.flatMap(one => one.requests))
      if (!request.isFed) request.restarts = (request.restarts ?? 0) + 1;
  }

  /** The SUBSCRIBEs that may have delivered `message` as a retained message. */
  feeds(message: Published): Request[] {
    return this.subscriptions
      .filter(one => !one.isShared && one.matches(message.topic))
      .flatMap(one => one.requests)
      .filter(({ retainHandling }) => retainHandling !== 2);
  }

  /** Whether any copy of the message has been sent. */
  hasBegun(message: Published): boolean {
    return this.#begun.has(message.name);
  }

  /**
   * Counts a new delivery of a message.
   * @param crashes how often the broker has crashed
   * @returns the number of deliveries; those before the last crash count only if both they and this
   * one use QoS 2
   */
  begin(message: Published, qos: number, crashes: number): number {
    const begun = this.#begun.get(message.name) ?? { count: 0, exact: 0, crashes };
    if (begun.crashes !== crashes) begun.count = qos < 2 ? 0 : begun.exact;
    begun.crashes = crashes;
    begun.count += 1;
    if (qos === 2) begun.exact += 1;
    this.#begun.set(message.name, begun);
    return begun.count;
  }

  /** Whether a first copy of the message may go out after those that went before. */
  isInOrder({ publisher, topic, qos, firstIn }: Published, sentQos: number): boolean {
    const key = `${publisher} ${topic} ${qos} ${sentQos}`;
    const last = this.#lastOrder.get(key) ?? 0;
    this.#lastOrder.set(key, Math.max(last, firstIn));
    return firstIn > last;
  }
}
