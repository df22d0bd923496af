/**
 * Handles PUBLISH from a client: gives it to the fast lane, or checks it against the protocol and the
 * limits. A valid message goes on to `PublishPermission`, `PublishSteps` and `PublishAcceptance`.
 */

import { isUtf8 } from 'node:buffer';
import { ProtocolError, ReasonCode } from '@godwit/protocol';
import { PublishView } from '@godwit/protocol/internal';
import type { Connection } from '../connection/connection.ts';
import { mountResponseTopic } from '../connection/mounted-connection.ts';
import { checkUnreleased } from '../durable/unreleased-limit.ts';
import { publishedMessage } from '../hooks/hook-arguments.ts';
import { receiversPerTurn, type Turns, Work } from '../load/turns.ts';
import { encodeMessage } from '../message/encode-message.ts';
import { Message } from '../message/message.ts';
import { releaseSoon } from '../message/release-soon.ts';
import { mayHaveSkipped, withoutForgedGap } from '../message/skipped-property.ts';
import type { DelayedMessages } from '../publishing/delayed-messages.ts';
import type { LocalPublisher } from '../publishing/local-publisher.ts';
import {
  admitsTopic,
  type ControlContext,
  controlCharacterFault,
} from '../routing/control-characters.ts';
import type { Route } from '../routing/route.ts';
import type { Session } from '../session/session.ts';
import { accountName } from '../session/session-owner.ts';
import { storedInflightMax } from '../session/session-store.ts';
import type { Features } from '../settings/features.ts';
import type { FastLane } from './fast-lane.ts';
import {
  type AcceptanceContext,
  acknowledge,
  PublishAcceptance,
  recordRefusal,
  refuseForGood,
} from './publish-acceptance.ts';
import { PublishPermission } from './publish-permission.ts';
import { PublishRoutes, type RoutesContext } from './publish-routes.ts';
import { PublishSteps } from './publish-steps.ts';

const spaceBytes = 32 * 1024;

export interface PublishContext extends AcceptanceContext, ControlContext, RoutesContext {
  readonly features: Features;
  readonly checkPayloadFormat: boolean;
  readonly turns: Turns;
}

/** DUP and RETAIN in the first byte of a PUBLISH. */
const flagBits = 0x09;
/** Larger QoS 1 and 2 packets skip the fast lane, so that their receivers can share the payload. */
const numberedBytesMax = 16_384;

/** Properties up to this size do not count against the client's turn. */
const propertyBytesFew = 256;

export class PublishHandler {
  readonly #context: PublishContext;
  readonly #lane: FastLane;
  readonly #routes: PublishRoutes;
  readonly #permission: PublishPermission;
  readonly #steps: PublishSteps;
  readonly #acceptance: PublishAcceptance;
  /** Reused for every PUBLISH, which is safe because routing is synchronous. */
  readonly #live: Message;
  /** Holds the live message if its packet has another topic. Like a packet's bytes, it is soon used again. */
  #space: Uint8Array | undefined;
  /** Reused to parse every PUBLISH. */
  readonly #view: PublishView;

  constructor(
    context: PublishContext,
    lane: FastLane,
    delayed: DelayedMessages,
    publisher: LocalPublisher,
  ) {
    this.#context = context;
    this.#lane = lane;
    this.#acceptance = new PublishAcceptance(context, delayed);
    this.#routes = new PublishRoutes(context);
    this.#steps = new PublishSteps(context, this.#routes, this.#acceptance, delayed, publisher);
    this.#permission = new PublishPermission(context, this.#steps);
    this.#live = new Message('live');
    this.#view = new PublishView();
  }

  /** The client has reconnected and will resend the message that still waits for its permission. */
  onResumed(session: Session): void {
    this.#permission.forget(session);
  }

  /** Handles the connection's current packet, a PUBLISH. */
  onPublish(connection: Connection): void | Promise<void> {
    const { reader, skipped } = connection;
    if (skipped === null && this.#lane.repeat(connection)) return undefined;
    const view = this.#view;
    view.read(reader.bytes, reader.header, reader.bodyStart, reader.end, connection.version);
    releaseSoon(this, reader.end - reader.start);
    const propertyBytes = view.propertiesEnd - view.propertiesStart;
    if (propertyBytes > propertyBytesFew) this.#context.turns.addProperties(propertyBytes);
    const route = this.#routes.of(connection, view);
    const isVerbatim = this.#context.topicRules === null && connection.mountPoint === '';
    const target = isVerbatim ? route : this.#routes.redirect(connection, route);
    if (
      target === route &&
      (isVerbatim || connection.mountPoint === '') &&
      connection.site === undefined &&
      skipped === null &&
      (reader.header & flagBits) === 0 &&
      view.topicAlias === 0 &&
      !view.hasSubscriptionIdentifier &&
      (propertyBytes === 0 || !mayHaveSkipped(view)) &&
      view.qos <= route.plainQoS &&
      !this.#mustCheckPayload(view) &&
      view.payloadEnd - view.payloadStart <= connection.payloadBytesMax &&
      this.#permission.isAllowed(connection, route) &&
      this.#context.hooks.onPublish === undefined &&
      (view.qos === 0 || this.#isNumberedPlain(connection, view))
    ) {
      this.#lane.add(connection, route, view);
      return undefined;
    }
    this.#lane.flush();
    return this.#general(connection, view, target);
  }

  /** Drops the references to the last message, so that its memory can be freed. */
  release(): void {
    this.#view.release();
    this.#live.release();
    this.#lane.release();
  }

  /** Whether a QoS 1 or 2 message may use the fast lane: it is new and cannot be refused. */
  #isNumberedPlain({ reader, session }: Connection, { qos, packetId }: PublishView): boolean {
    const { limits, queueFullPolicy, queueGate, homes } = this.#context;
    const { inbound } = session!;
    if (qos > limits.maximumQoS || queueFullPolicy === 'reject') return false;
    if (homes?.takesRuns() === false) return false;
    const size = reader.end - reader.start;
    if (size > numberedBytesMax || !inbound.hasRoom || queueGate.mayLackMemory(size)) return false;
    // QoS 1 is acknowledged before any other packet, so it needs no slot in the window. For a QoS 2
    // duplicate, the general path can safely call `received` again.
    return qos === 1 || inbound.received(2, packetId);
  }

  /** Handles a PUBLISH that exceeds the client's rate limit. */
  onRefused(connection: Connection): void {
    const { reader, isMqtt5, session } = connection;
    const { metrics } = this.#context;
    this.#lane.flush();
    const view = this.#view;
    view.read(reader.bytes, reader.header, reader.bodyStart, reader.end, connection.version);
    releaseSoon(this, reader.end - reader.start);
    const { qos, packetId } = view;
    metrics.publishesRefusedRate += 1;
    // No acknowledgement can carry a refusal here, so disconnect with 0x96.
    if (qos === 0 || !isMqtt5) {
      connection.disconnect(ReasonCode.messageRateTooHigh);
      return;
    }
    // A Topic Alias that this packet sets still applies to later messages.
    const route = this.#routes.of(connection, view);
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
      if (this.#acceptance.answerOnceArrived(connection, route, view, packetId, 0, true))
        return undefined;
      return this.#acceptance.answerAgain(connection, packetId);
    }
    if (view.retain || route.hasAfterStep) this.#context.turns.add(Work.retain);
    if (route.subscriptions.length >= receiversPerTurn) this.#context.turns.end();
    const received = this.#message(connection, view, route);
    const { site } = connection;
    const message = site ? site.unmark(received, this.#context.clock.calendarMs()) : received;
    if (message === null) {
      acknowledge(connection, received, packetId, ReasonCode.unspecifiedError);
      return undefined;
    }
    if (connection.skipped !== null || message.payloadSize > connection.payloadBytesMax) {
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
    if (this.#permission.isAllowed(connection, route)) {
      return this.#steps.run(connection, message, route, packetId);
    }
    return this.#permission.authorize(connection, message, route, packetId);
  }

  /** The payload is declared as UTF-8, and `checkPayloadFormat` is on. (Section 3.3.2.3.2) */
  #mustCheckPayload({ payloadFormatAt, bytes }: PublishView): boolean {
    return this.#context.checkPayloadFormat && payloadFormatAt >= 0 && bytes[payloadFormatAt] === 1;
  }

  /** Drops a message above `payloadBytesMax`. PUBACK cannot carry 0x95, so the answer is 0x97. */
  #refuseSize(connection: Connection, message: Message, packetId: number): void {
    const { metrics, hookRunner } = this.#context;
    const size = connection.skipped?.payloadBytes ?? message.payloadSize;
    const text = `payload of ${size} bytes exceeds payloadBytesMax: ${message.topic}`;
    metrics.payloadsInvalid += 1;
    recordRefusal(connection, message, 'payload_size');
    hookRunner.report(connection.client, ReasonCode.quotaExceeded, text);
    refuseForGood(connection, message, packetId, 'the payload exceeds payloadBytesMax');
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

  #message(connection: Connection, view: PublishView, route: Route): Message {
    let message = this.#live;
    const { reader, client, isMqtt5, mountPoint } = connection;
    // The packet's bytes still hold the topics from before a rewrite or a mount point.
    if (view.topicAlias === 0 && route === connection.route && mountPoint === '')
      message.setView(view, route.topic, client.clientId, reader.start, isMqtt5);
    else {
      this.#space ??= Buffer.allocUnsafeSlow(spaceBytes);
      message.setWithTopic(view, route, client.clientId, this.#space, isMqtt5);
    }
    if (mountPoint !== '' && view.propertiesEnd > view.propertiesStart)
      message = reencoded(connection, message);
    message = withoutForgedGap(message);
    if (view.messageExpiryAt >= 0) message.startExpiry(this.#context.clock.steadyMs());
    if (view.retain || route.hasAfterStep) {
      const { accounts } = this.#context.retained;
      message.account = accounts.of(accountName(connection.session!, connection.client));
    }
    return message;
  }
}

/** Encodes a message again, with the mount point in its Response Topic. */
function reencoded(connection: Connection, message: Message): Message {
  const fields = publishedMessage(message);
  if (mountResponseTopic(connection, fields.properties))
    return encodeMessage(fields, message.publisher);
  throw new ProtocolError(
    ReasonCode.topicNameInvalid,
    'the Response Topic is too long with its mount point',
  );
}

/** Drops the message but keeps the connection: after a disconnect, the client would resend it. */
function refuseTopic(connection: Connection, message: Message, packetId: number): void {
  const { context, client } = connection;
  context.refusals.note(client, { topic: message.topic, detail: controlCharacterFault });
  recordRefusal(connection, message, 'topic');
  acknowledge(connection, message, packetId, ReasonCode.topicNameInvalid);
}

/** Whether the payload is valid UTF-8. Unlike MQTT's own strings, it may contain U+0000. */
function hasTextPayload({ bytes, payloadStart, payloadEnd }: PublishView): boolean {
  return isUtf8(bytes.subarray(payloadStart, payloadEnd));
}
