/** Takes a client's authorized message through its route's steps, and then delays or accepts it. */
import { ReasonCode } from '@godwit/protocol';
import type { Connection } from '../connection/connection.ts';
import { encodeMessage } from '../message/encode-message.ts';
import type { Message } from '../message/message.ts';
import type { DelayedMessages } from '../publishing/delayed-messages.ts';
import type { LocalPublisher } from '../publishing/local-publisher.ts';
import type { Route } from '../routing/route.ts';
import { Rejection, runSteps } from '../routing/steps.ts';
import { accountName } from '../session/session-owner.ts';
import {
  type AcceptanceContext,
  acknowledge,
  allowResend,
  type PublishAcceptance,
} from './publish-acceptance.ts';
import type { PublishRoutes } from './publish-routes.ts';

export class PublishSteps {
  readonly #context: AcceptanceContext;
  readonly #routes: PublishRoutes;
  readonly #acceptance: PublishAcceptance;
  readonly #delayed: DelayedMessages;
  readonly #publisher: LocalPublisher;

  constructor(
    context: AcceptanceContext,
    routes: PublishRoutes,
    acceptance: PublishAcceptance,
    delayed: DelayedMessages,
    publisher: LocalPublisher,
  ) {
    this.#context = context;
    this.#routes = routes;
    this.#acceptance = acceptance;
    this.#delayed = delayed;
    this.#publisher = publisher;
  }

  run(
    connection: Connection,
    received: Message,
    route: Route,
    packetId: number,
  ): void | Promise<void> {
    let message = received;
    if (route.steps.length > 0) {
      const passed = this.#pass(connection, received, route, packetId);
      if (passed instanceof Rejection) return this.#reject(connection, received, passed, packetId);
      message = passed;
      this.#context.router.refresh(route);
    }
    if (connection.site?.isDryRun)
      return acknowledge(connection, message, packetId, ReasonCode.success);
    const { sampler } = this.#context;
    sampler?.note(
      connection,
      route,
      received,
      received.payloadEnd,
      received.payloadSize,
      received.retain,
    );
    // A message that has waited for its permission belongs to no chunk, and is no longer live.
    if (received.frames === null) sampler?.flush();
    const seconds = this.#routes.delayOf(connection);
    if (seconds === undefined) return this.#acceptance.accept(connection, message, route, packetId);
    const waiting = this.#delayed.wrap(message, seconds);
    const { accounts } = this.#context.retained;
    waiting.account = accounts.of(accountName(connection.session!, connection.client));
    const waitingRoute = this.#routes.checked(waiting.bytes, waiting.topicStart, waiting.topicEnd);
    // The waiting message has a topic of its own, and must be as safe as its final topic demands.
    if (route.ackLevel !== 'memory') waitingRoute.ackLevel ??= route.ackLevel;
    return this.#acceptance.accept(connection, waiting, waitingRoute, packetId);
  }

  #pass(
    connection: Connection,
    message: Message,
    route: Route,
    packetId: number,
  ): Message | Rejection {
    try {
      return runSteps(route.steps, message, {
        kind: 'client',
        client: connection.client,
        owner: connection.session!.owner,
        acceptedAtMs: connection.site?.timeMs,
      });
    } catch (error) {
      allowResend(connection, message, packetId);
      throw error;
    }
  }

  /** Tells the client that a step has refused its message, and publishes the step's substitute. */
  #reject(
    connection: Connection,
    message: Message,
    { reasonCode, reasonString, text, substitute, disconnectsMqtt3 }: Rejection,
    packetId: number,
  ): void | Promise<void> {
    if (disconnectsMqtt3 && !connection.isMqtt5) {
      if (substitute !== null) this.#publisher.publish(substitute);
      allowResend(connection, message, packetId);
      connection.context.refusals.note(connection.client, { cause: 'schema', detail: text });
      connection.disconnect(reasonCode);
      return undefined;
    }
    if (substitute !== null && (message.qos === 0 || !connection.isMqtt5)) {
      // This client cannot be told, so its acknowledgement stands for the substitute.
      const encoded = encodeMessage(substitute, message.publisher);
      const route = this.#context.router.route(encoded.bytes, encoded.topicStart, encoded.topicEnd);
      return this.#acceptance.accept(connection, encoded, route, packetId);
    }
    acknowledge(connection, message, packetId, reasonCode, { reasonCode, reasonString });
    if (substitute !== null && !connection.site?.isDryRun) this.#publisher.publish(substitute);
    return undefined;
  }
}
