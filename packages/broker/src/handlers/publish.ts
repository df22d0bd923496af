/** Handles PUBLISH from a client: validates it, finds its route and authorizes it. */

import { isUtf8 } from 'node:buffer';
import {
  InboundAliases,
  PacketType,
  ProtocolError,
  PublishView,
  ReasonCode,
} from '@godwit/protocol';
import type { Connection } from '../connection/connection.ts';
import { checkUnreleased } from '../durable/unreleased-limit.ts';
import { isPending, refusalOf } from '../hooks/answers.ts';
import { hookClient, publishedMessage, publishRequest } from '../hooks/hook-arguments.ts';
import type { PublishAnswer, Refusal } from '../hooks/hook-types.ts';
import { type Turns, Work } from '../load/turns.ts';
import { encodeMessage } from '../message/encode-message.ts';
import { Message } from '../message/message.ts';
import { publishHeader } from '../message/publish-header.ts';
import { type DelayedMessages, splitDelay } from '../publishing/delayed-messages.ts';
import type { LocalPublisher } from '../publishing/local-publisher.ts';
import {
  type Mismatch,
  marked,
  mismatchOf,
  recordMismatch,
  rejectedCopy,
  type SchemaContext,
} from '../publishing/schema-checks.ts';
import { Stamper } from '../publishing/stamper.ts';
import { causeOf } from '../refusals/causes.ts';
import {
  admitsTopic,
  type ControlContext,
  controlCharacterFault,
} from '../routing/control-characters.ts';
import type { Route } from '../routing/route.ts';
import { rewriteTopic, type TopicRules } from '../routing/topic-rules.ts';
import { quotedTopic } from '../routing/topic-text.ts';
import type { Session } from '../session/session.ts';
import { accountName } from '../session/session-owner.ts';
import { storedInflightMax } from '../session/session-store.ts';
import type { Features } from '../settings/features.ts';
import type { Limits } from '../settings/limits.ts';
import type { FastLane } from './fast-lane.ts';
import {
  type AcceptanceContext,
  acknowledge,
  allowResend,
  PublishAcceptance,
  recordRefusal,
} from './publish-acceptance.ts';

export interface PublishContext extends AcceptanceContext, ControlContext, SchemaContext {
  readonly limits: Limits;
  readonly features: Features;
  readonly checkPayloadFormat: boolean;
  readonly turns: Turns;
  readonly topicRules: TopicRules | null;
}

/** The refusal for a hook that times out. */
const noAnswer: Refusal = { reasonCode: ReasonCode.implementationSpecificError };

/** DUP and RETAIN in the first byte of a PUBLISH. */
const flagBits = 0x09;
/** Larger QoS 1 and 2 packets skip the fast lane, so that their receivers can share the payload. */
const numberedBytesMax = 16_384;
/** Masks DUP out of a PUBLISH's first byte. A permission depends on the rest and on the topic. */
const permittedBits = 0xf7;

/** Properties up to this size do not count against the client's turn. */
const propertyBytesFew = 256;

export class PublishHandler {
  readonly #context: PublishContext;
  readonly #lane: FastLane;
  readonly #acceptance: PublishAcceptance;
  /** Reused for every PUBLISH, which is safe because routing is synchronous. */
  readonly #live: Message;
  /** Reused to parse every PUBLISH. */
  readonly #view: PublishView;
  /** For each session, the message that waits for the answer of `authorizePublish`. */
  readonly #undecided: WeakMap<Session, Message>;
  readonly #delayed: DelayedMessages;
  readonly #publisher: LocalPublisher;
  readonly #stamper = new Stamper();
  /** The delay in seconds of each connection's current message, if it has one. */
  readonly #delays = new WeakMap<Connection, number>();

  constructor(
    context: PublishContext,
    lane: FastLane,
    delayed: DelayedMessages,
    publisher: LocalPublisher,
  ) {
    this.#publisher = publisher;
    this.#delayed = delayed;
    this.#context = context;
    this.#lane = lane;
    this.#acceptance = new PublishAcceptance(context, delayed);
    this.#live = new Message('live');
    this.#view = new PublishView();
    this.#undecided = new WeakMap();
  }

  /** The client has reconnected and will resend the message that still waits for its permission. */
  onResumed(session: Session): void {
    this.#undecided.delete(session);
  }

  /** Handles the connection's current packet, a PUBLISH. */
  onPublish(connection: Connection): void | Promise<void> {
    if (this.#lane.repeat(connection)) return undefined;
    const { reader } = connection;
    const view = this.#view;
    view.read(reader.bytes, reader.header, reader.bodyStart, reader.end, connection.version);
    const propertyBytes = view.propertiesEnd - view.propertiesStart;
    if (propertyBytes > propertyBytesFew) this.#context.turns.addProperties(propertyBytes);
    const route = this.#route(connection, view);
    const isVerbatim = this.#context.topicRules === null && connection.mountPoint === '';
    const target = isVerbatim ? route : this.#redirect(connection, route);
    if (
      target === route &&
      (reader.header & flagBits) === 0 &&
      view.topicAlias === 0 &&
      !view.hasSubscriptionIdentifier &&
      view.qos <= route.plainQoS &&
      !this.#mustCheckPayload(view) &&
      view.payloadEnd - view.payloadStart <= connection.payloadBytesMax &&
      this.#isAllowed(connection, route) &&
      this.#context.hooks.onPublish === undefined &&
      (view.qos === 0 || this.#isNumberedPlain(connection, view))
    ) {
      this.#lane.add(connection, route, view);
      return undefined;
    }
    this.#lane.flush();
    return this.#general(connection, view, target);
  }

  /** Notes the delay in the topic, if any, and returns the route of the final topic. */
  #redirect(connection: Connection, route: Route): Route {
    const rules = this.#context.topicRules ?? {};
    const [seconds, undelayed] = splitDelay(route.topic, rules.delayMaxSeconds);
    if (seconds > 0) this.#delays.set(connection, seconds);
    else this.#delays.delete(connection);
    const topic = connection.mountPoint + rewriteTopic(rules, undelayed);
    if (topic === route.topic) return route;
    const bytes = Buffer.from(topic);
    return this.#checked(bytes, 0, bytes.length);
  }

  /** Whether a QoS 1 or 2 message may use the fast lane: it is new and cannot be refused. */
  #isNumberedPlain({ reader, session }: Connection, { qos, packetId }: PublishView): boolean {
    const { limits, queueFullPolicy, homes } = this.#context;
    const { inbound } = session!;
    if (qos > limits.maximumQoS || queueFullPolicy === 'reject') return false;
    if (homes?.takesRuns() === false) return false;
    if (reader.end - reader.start > numberedBytesMax || !inbound.hasRoom) return false;
    // QoS 1 is acknowledged before any other packet, so it needs no slot in the window. For a QoS 2
    // duplicate, the general path can safely call `received` again.
    return qos === 1 || inbound.received(2, packetId);
  }

  /** Handles a PUBLISH that exceeds the client's rate limit. */
  onRefused(connection: Connection): void {
    const { reader, withProperties, session } = connection;
    const { metrics } = this.#context;
    this.#lane.flush();
    const view = this.#view;
    view.read(reader.bytes, reader.header, reader.bodyStart, reader.end, connection.version);
    const { qos, packetId } = view;
    metrics.publishesRefusedRate += 1;
    // No acknowledgement can carry a refusal here, so disconnect with 0x96.
    if (qos === 0 || !withProperties) {
      connection.disconnect(ReasonCode.messageRateTooHigh);
      return;
    }
    // A Topic Alias that this packet sets still applies to later messages.
    const route = this.#route(connection, view);
    if (!session!.inbound.received(qos, packetId))
      void this.#acceptance.answerAgain(connection, packetId);
    else {
      const message = this.#message(connection, view, route);
      recordRefusal(connection, message, 'publish_rate');
      acknowledge(connection, message, packetId, ReasonCode.quotaExceeded);
    }
  }

  #general(connection: Connection, view: PublishView, route: Route): void | Promise<void> {
    const { limits, features } = this.#context;
    // [MQTT-3.3.4-6]
    if (view.hasSubscriptionIdentifier) {
      throw new ProtocolError(
        ReasonCode.protocolError,
        'PUBLISH of a client has a Subscription Identifier',
      );
    }
    if (view.qos > limits.maximumQoS) {
      throw new ProtocolError(ReasonCode.qosNotSupported, `PUBLISH has QoS ${view.qos}`);
    }
    // [MQTT-3.2.2-14]
    if (view.retain && !features.retain) {
      throw new ProtocolError(ReasonCode.retainNotSupported, 'PUBLISH has RETAIN');
    }
    const { packetId, qos } = view;
    if (qos === 2 && connection.session!.durable !== null) {
      const { inbound } = connection.session!;
      const inflightMax = Math.min(limits.inflightMax, storedInflightMax);
      if (!inbound.isKnown(packetId)) checkUnreleased(inbound.size, inflightMax);
    }
    if (qos !== 0 && !connection.session!.inbound.received(qos, packetId)) {
      // Acknowledge a duplicate, but do not deliver it again. [MQTT-4.3.3-10]
      if (view.retain && this.#acceptance.answerOnceKept(connection, route, 2, packetId, 0))
        return undefined;
      return this.#acceptance.answerAgain(connection, packetId);
    }
    if (view.retain || route.isBirth) this.#context.turns.add(Work.retain);
    const message = this.#message(connection, view, route);
    if (message.payloadSize > connection.payloadBytesMax) {
      this.#refuseSize(connection, message, packetId);
      return undefined;
    }
    if (route.hasControl && !admitsTopic(this.#context, connection.client, route.topic)) {
      refuseTopic(connection, message, packetId);
      return undefined;
    }
    if (this.#mustCheckPayload(view) && !hasTextPayload(view)) {
      this.#refusePayload(connection, message, packetId);
      return undefined;
    }
    if (this.#isAllowed(connection, route)) {
      return this.#checkSchema(connection, message, route, packetId);
    }
    return this.#authorize(connection, message, route, packetId);
  }

  #authorize(
    connection: Connection,
    message: Message,
    route: Route,
    packetId: number,
  ): void | Promise<void> {
    const { access, client } = connection;
    let refusal: Refusal | null;
    try {
      const asked =
        !route.isReserved && access.authorizePublish!(hookClient(client), publishRequest(message));
      const answer = this.#context.hookRunner.withinTime(asked, noAnswer);
      if (isPending(answer)) {
        return this.#awaitAnswer(connection, message.kept(), route, packetId, answer);
      }
      refusal = refusalOf(answer, PacketType.puback);
    } catch (error) {
      allowResend(connection, message, packetId);
      throw error;
    }
    if (refusal === null) cachePermission(connection, message, route);
    return this.#decided(connection, message, route, packetId, refusal);
  }

  /** Until the hook has answered, the message does not count as received. */
  async #awaitAnswer(
    connection: Connection,
    message: Message,
    route: Route,
    packetId: number,
    answer: Promise<PublishAnswer>,
  ): Promise<void> {
    const { hookRunner, clock, metrics } = this.#context;
    const { rulesVersion } = hookRunner;
    const session = connection.session!;
    allowResend(connection, message, packetId);
    this.#undecided.set(session, message);
    let refusal: Refusal | null;
    let isCurrent: boolean;
    try {
      refusal = refusalOf(await answer, PacketType.puback);
    } finally {
      isCurrent = this.#undecided.get(session) === message;
      if (isCurrent) this.#undecided.delete(session);
    }
    if (hookRunner.isStopped || (!isCurrent && message.qos > 0)) return;
    if (refusal === noAnswer && message.qos > 0 && !connection.withProperties) {
      // Before 5.0, any acknowledgement means success.
      connection.disconnect(refusal.reasonCode);
      return;
    }
    if (message.qos === 2) session.inbound.received(2, packetId);
    if (refusal === null && message.isExpired(clock.wallMs())) {
      // [MQTT-3.3.2-5]
      metrics.messagesDroppedExpired += 1;
      acknowledge(connection, message, packetId, ReasonCode.success);
      return;
    }
    if (refusal === null && rulesVersion === hookRunner.rulesVersion) {
      cachePermission(connection, message, route);
    }
    return this.#decided(connection, message, route, packetId, refusal);
  }

  /** The payload is declared as UTF-8, and `checkPayloadFormat` is on. (Section 3.3.2.3.2) */
  #mustCheckPayload({ payloadFormatAt, bytes }: PublishView): boolean {
    return this.#context.checkPayloadFormat && payloadFormatAt >= 0 && bytes[payloadFormatAt] === 1;
  }

  /** Drops a message above `payloadBytesMax`. PUBACK cannot carry 0x95, so the answer is 0x97. */
  #refuseSize(connection: Connection, message: Message, packetId: number): void {
    const { metrics, hookRunner } = this.#context;
    const text = `payload of ${message.payloadSize} bytes exceeds payloadBytesMax: ${message.topic}`;
    metrics.payloadsInvalid += 1;
    recordRefusal(connection, message, 'payload_size');
    hookRunner.report(connection.client, ReasonCode.quotaExceeded, text);
    acknowledge(connection, message, packetId, ReasonCode.quotaExceeded);
  }

  /** Refuses a payload that is not UTF-8. QoS 0 has no acknowledgement, so the connection ends. */
  #refusePayload(connection: Connection, message: Message, packetId: number): void {
    this.#context.metrics.payloadsInvalid += 1;
    if (message.qos === 0) {
      throw new ProtocolError(ReasonCode.payloadFormatInvalid, 'payload is not UTF-8');
    }
    recordRefusal(connection, message, 'protocol');
    acknowledge(connection, message, packetId, ReasonCode.payloadFormatInvalid);
  }

  /** Whether the client may publish without asking: there is no hook, or its answer is cached. */
  #isAllowed(connection: Connection, route: Route): boolean {
    const { access, allowedRoute, allowedHeader, reader } = connection;
    if (access.authorizePublish === undefined) return !route.isReserved;
    return allowedRoute === route && allowedHeader === (reader.header & permittedBits);
  }

  #decided(
    connection: Connection,
    message: Message,
    route: Route,
    packetId: number,
    refusal: Refusal | null,
  ): void | Promise<void> {
    if (refusal === null) {
      this.#context.router.refresh(route);
      return this.#checkSchema(connection, message, route, packetId);
    }
    this.#context.metrics.publishesUnauthorized += 1;
    recordRefusal(connection, message, causeOf(refusal.reasonCode));
    acknowledge(connection, message, packetId, refusal.reasonCode, refusal);
    return undefined;
  }

  #checkSchema(
    connection: Connection,
    message: Message,
    route: Route,
    packetId: number,
  ): void | Promise<void> {
    if (route.schema === null) return this.#acceptOrDelay(connection, message, route, packetId);
    const { clock, turns } = this.#context;
    const sinceMs = clock.monotonicMs();
    const mismatch = mismatchOf(route.schema, message.payload, message.retain);
    turns.add((clock.monotonicMs() - sinceMs) * 1000);
    if (mismatch === null) return this.#acceptOrDelay(connection, message, route, packetId);
    turns.add(Work.mismatch);
    recordMismatch(this.#context, mismatch, connection.client, route.topic);
    if (mismatch.isRefused) return this.#reject(connection, message, mismatch, packetId);
    return this.#acceptOrDelay(connection, marked(message, mismatch), route, packetId);
  }

  /** Refuses a message that does not match its schema, and publishes it below `$rejected/`. */
  #reject(
    connection: Connection,
    message: Message,
    mismatch: Mismatch,
    packetId: number,
  ): void | Promise<void> {
    const copy = rejectedCopy(message, mismatch);
    if (copy !== null && (message.qos === 0 || !connection.withProperties)) {
      // This client cannot be told, so its acknowledgement stands for the copy.
      const rejected = encodeMessage(copy, message.publisher);
      const { bytes, topicStart, topicEnd } = rejected;
      const route = this.#context.router.route(bytes, topicStart, topicEnd);
      return this.#acceptance.accept(connection, rejected, route, packetId);
    }
    const refusal = { reasonCode: ReasonCode.payloadFormatInvalid, reasonString: mismatch.error };
    acknowledge(connection, message, packetId, refusal.reasonCode, refusal);
    if (copy !== null) this.#publisher.publish(copy);
    return undefined;
  }

  #acceptOrDelay(
    connection: Connection,
    received: Message,
    route: Route,
    packetId: number,
  ): void | Promise<void> {
    const { stamp } = route;
    const message =
      stamp === null
        ? received
        : this.#stamper.stamp(
            received,
            stamp,
            connection.client,
            connection.session!.owner,
            this.#context.clock.calendarMs(),
          );
    const seconds = this.#context.topicRules === null ? undefined : this.#delays.get(connection);
    if (seconds === undefined) return this.#acceptance.accept(connection, message, route, packetId);
    const waiting = this.#delayed.wrap(message, seconds);
    const { accounts } = this.#context.retained;
    waiting.account = accounts.of(accountName(connection.session!, connection.client));
    const shelf = this.#checked(waiting.bytes, waiting.topicStart, waiting.topicEnd);
    return this.#acceptance.accept(connection, waiting, shelf, packetId);
  }

  /** The route of the packet's topic or alias, checked and up to date. */
  #route(connection: Connection, view: PublishView): Route {
    const { router } = this.#context;
    const { bytes, topicStart, topicEnd, topicAlias } = view;
    let route = connection.route;
    if (route === null || !route.isOf(bytes, topicStart, topicEnd)) {
      route =
        topicAlias !== 0 && topicStart === topicEnd
          ? this.#aliases(connection).get(topicAlias)
          : this.#checked(bytes, topicStart, topicEnd);
      if (route !== connection.route) {
        connection.route = route;
        connection.allowedRoute = null;
      }
    }
    if (topicAlias !== 0 && topicStart < topicEnd) this.#aliases(connection).set(topicAlias, route);
    if (route.generation !== router.generation) router.refresh(route);
    return route;
  }

  #checked(bytes: Uint8Array, start: number, end: number): Route {
    const { topicBytesMax, topicLevelsMax } = this.#context.limits;
    // The topic may be empty only with a Topic Alias. (Section 3.3.2.3.4)
    if (start === end) throw new ProtocolError(ReasonCode.protocolError, 'PUBLISH has no topic');
    let route: Route;
    try {
      if (end - start > topicBytesMax) throw this.#topicAboveLimit('topic is too long');
      route = this.#context.router.route(bytes, start, end);
      if (route.levels > topicLevelsMax) throw this.#topicAboveLimit('topic has too many levels');
    } catch (error) {
      throw withTopic(error, bytes.subarray(start, end));
    }
    return route;
  }

  #topicAboveLimit(message: string): ProtocolError {
    this.#context.metrics.publishesRefusedTopic += 1;
    return new ProtocolError(ReasonCode.topicNameInvalid, message);
  }

  #aliases(connection: Connection): InboundAliases<Route> {
    connection.aliases ??= new InboundAliases(this.#context.limits.topicAliasMaximum);
    return connection.aliases;
  }

  #message(connection: Connection, view: PublishView, route: Route): Message {
    let message = this.#live;
    if (view.topicAlias === 0) {
      const { reader, client, withProperties } = connection;
      message.setView(view, route.topic, client.clientId, reader.start, withProperties);
    } else {
      message.setWithoutAlias(view, route.topic, route.topicBytes, connection.client.clientId);
    }
    // The packet's bytes still hold the topic from before a rewrite.
    if (route !== connection.route)
      message = encodeMessage(publishedMessage(message), message.publisher);
    if (view.messageExpiryAt >= 0) message.startExpiry(this.#context.clock.wallMs());
    if (view.retain || route.isBirth) {
      const { accounts } = this.#context.retained;
      message.account = accounts.of(accountName(connection.session!, connection.client));
    }
    return message;
  }
}

/** Names the topic in the error, for the log. The client gets only the reason code. */
function withTopic(error: unknown, topic: Uint8Array): unknown {
  if (!(error instanceof ProtocolError)) return error;
  const text = quotedTopic(new TextDecoder().decode(topic));
  return new ProtocolError(error.reasonCode, `${error.message}: ${text}`);
}

/** Drops the message but keeps the connection: after a disconnect, the client would resend it. */
function refuseTopic(connection: Connection, message: Message, packetId: number): void {
  const { context, client } = connection;
  context.refusals.note(client, { topic: message.topic, detail: controlCharacterFault });
  recordRefusal(connection, message, 'topic');
  acknowledge(connection, message, packetId, ReasonCode.topicNameInvalid);
}

/** Lets the client repeat this topic, QoS and RETAIN flag without asking the hook again. */
function cachePermission(connection: Connection, { qos, retain }: Message, route: Route): void {
  connection.allowedRoute = route;
  connection.allowedHeader = publishHeader(qos, retain, false);
}

/** Whether the payload is valid UTF-8. Unlike MQTT's own strings, it may contain U+0000. */
function hasTextPayload({ bytes, payloadStart, payloadEnd }: PublishView): boolean {
  return isUtf8(bytes.subarray(payloadStart, payloadEnd));
}
