/** Publishes the messages that do not arrive as a PUBLISH: wills, and those of `Broker.publish`. */

import { ReasonCode } from '@godwit/protocol';
import { isPending } from '../hooks/answers.ts';
import { publishedMessage } from '../hooks/hook-arguments.ts';
import type { BurstSampler } from '../last-messages/burst-sampler.ts';
import { encodeMessage, type MessageInit } from '../message/encode-message.ts';
import type { Message } from '../message/message.ts';
import { withoutForgedGap } from '../message/skipped-property.ts';
import type { PermissionContext } from '../permissions/permission-context.ts';
import { isStillAllowed } from '../permissions/reauthorize.ts';
import { program, Rejection, runSteps, type Sender } from '../routing/steps.ts';
import { hasControlCharacter } from '../routing/topic-text.ts';
import type { QueueTotal } from '../session/delivery.ts';
import type { PendingWill } from '../session/will.ts';
import { clientKey } from '../shares/qualified-name.ts';
import { type DistributeContext, distribute, isBlocked, noteWill, unstored } from './distribute.ts';
import type { StartWills } from './start-wills.ts';
import { WillsUnderWay } from './wills-under-way.ts';

interface LocalContext extends DistributeContext, PermissionContext {
  readonly queued: QueueTotal;
  readonly startWills: StartWills;
  readonly sampler: BurstSampler | null;
  readonly refusesControlCharacters: boolean;
}

export class LocalPublisher {
  readonly wills: WillsUnderWay;
  readonly #context: LocalContext;

  constructor(context: LocalContext) {
    this.#context = context;
    this.wills = new WillsUnderWay(context);
  }

  /** @returns false if nobody has subscribed, or a limit or a step refuses the message */
  publish(init: MessageInit): boolean {
    return this.#context.homes?.isHeld(init) ? this.#hold(init) : this.#publish(init, null);
  }

  /** Keeps a message until the pause of a move or a start is over, within the memory limits of queues. */
  #hold(init: MessageInit): boolean {
    const { queued, homes, hookRunner, metrics, router, clock } = this.#context;
    const message = encodeMessage(init, '');
    // This throws for an invalid topic while the caller can still see it.
    router.route(message.bytes, message.topicStart, message.topicEnd);
    if (!queued.hasRoomFor(message.size)) {
      metrics.messagesDroppedQueueFull += 1;
      return false;
    }
    queued.add(message);
    const sinceMs = clock.steadyMs();
    homes!.afterPause(() => {
      queued.remove(message);
      const publish = () =>
        this.#publish(publishedMessage(message), null, clock.steadyMs() - sinceMs);
      hookRunner.notify('onPublish', null, publish);
    });
    return true;
  }

  /** Publishes a will, unless its client has lost the permission since it disconnected. */
  publishWill(will: PendingWill): void {
    // The will may have been stored while its topic was allowed.
    const { refusesControlCharacters, router } = this.#context;
    const { topic } = will.will;
    const isRefused =
      (refusesControlCharacters && hasControlCharacter(topic)) || router.isClosed(topic);
    const isAllowed = !isRefused && isStillAllowed(will, this.#context);
    const publishing = isPending(isAllowed)
      ? isAllowed.then(answer => this.#finishWill(will, answer))
      : this.#finishWill(will, isAllowed);
    this.wills.add(clientKey(will.client), publishing);
  }

  /**
   * @param will the will being published; null for a message of the embedding program
   * @param waitedMs how much of the message's expiry interval has already passed
   * @param onUnstored gets the message if the log had no room for it
   */
  #publish(
    init: MessageInit,
    will: PendingWill | null,
    waitedMs = 0,
    onUnstored: (message: Message) => void = () => {
      this.#context.metrics.messagesDroppedStorageFull += 1;
    },
  ): boolean {
    const { router, clock, hooks, hookRunner, retained, queueGate } = this.#context;
    const given = withoutForgedGap(encodeMessage(init, will?.client.clientId ?? ''));
    const route = router.route(given.bytes, given.topicStart, given.topicEnd);
    const restored = will?.access === null ? will : undefined;
    const sender: Sender =
      will === null ? program : { kind: 'will', client: will.client, owner: will.owner, restored };
    const passed = runSteps(route.steps, given, sender);
    if (passed instanceof Rejection) return false;
    if (will !== null) this.#context.metrics.willsPublished += 1;
    router.refresh(route);
    const nowMs = clock.steadyMs();
    passed.startExpiry(nowMs - waitedMs);
    const message = passed.expiresAtMs === 0 ? passed : passed.withRemainingExpiry(nowMs);
    message.account = retained.accounts.of(will?.account ?? '');
    message.willId = will?.id ?? 0;
    message.isWill = will !== null;
    const isRefused =
      will === null &&
      (queueGate.outrunsDisk(message, route) || isBlocked(this.#context, message, route));
    if (isRefused) {
      this.#context.metrics.messagesDroppedQueueFull += 1;
      return false;
    }
    if (hooks.onPublish !== undefined) {
      const call = (): unknown => hooks.onPublish?.(null, publishedMessage(message));
      // The caller of `publish` gets a thrown error and can retry. Nobody can resend a will.
      if (will === null) hookRunner.watch('onPublish', null, call());
      else hookRunner.notify('onPublish', will.client, call);
    }
    router.refresh(route);
    // An expired message reaches no subscriber, but still replaces a retained value. [MQTT-3.3.2-5]
    // An interval of 0 reaches connected subscribers, so a wait of less than a second does not count.
    const isExpired = waitedMs >= 1000 && message.isExpired(nowMs);
    if (isExpired) this.#context.metrics.messagesDroppedExpired += 1;
    const target = isExpired ? route.withoutSubscribers() : route;
    const heldWills = this.#context.durability?.heldWills;
    if (will !== null && heldWills) heldWills.routedGoneAtMs = will.goneAtMs;
    const distributed = distribute(this.#context, message, target, null, 0, will === null);
    if (will !== null) noteWill(message, route);
    // A restored will does not know its client's tenant.
    if (will !== null && !restored) this.#context.sampler?.addWill(will.client, route, given);
    if (restored) this.#context.startWills.add(message);
    if (distributed === unstored) onUnstored(message);
    return distributed.reasonCode === ReasonCode.success;
  }

  /** @returns a promise if the will has to wait for other homes, or for room in the log */
  #finishWill(pending: PendingWill, isAllowed: boolean): Promise<void> | undefined {
    const { will, client } = pending;
    const { durability, hookRunner, homes } = this.#context;
    // The will stays on record for the next start.
    if (hookRunner.isStopped) return undefined;
    const again = (): Promise<void> | undefined => this.#finishWill(pending, isAllowed);
    // QoS 0 is dropped for homes that are not linked yet, so at a start such a will waits for them.
    if (homes?.isHeld({ ...will, qos: 1 }))
      return new Promise(done => homes.afterPause(() => done(again())));
    if (will.qos === 0 && homes?.catchingUp) return homes.catchingUp.then(again);
    let storing: Promise<void> | undefined;
    if (isAllowed) {
      const { willDelayInterval: _, ...properties } = will.properties ?? {};
      try {
        this.#publish({ ...will, properties }, pending, 0, message => {
          storing = this.#storeWill(pending, message);
        });
      } catch (error) {
        hookRunner.failed('publishing a will', client, error);
      }
    } else this.#context.metrics.publishesUnauthorized += 1;
    if (storing === undefined) durability?.published(pending);
    return storing;
  }

  /**
   * A will cannot be refused, so it waits for room in the log, within the memory limits of queues.
   */
  async #storeWill(pending: PendingWill, message: Message): Promise<void> {
    const { queued, durability } = this.#context;
    if (queued.hasRoomFor(message.size)) {
      const kept = message.kept();
      queued.add(kept);
      await durability!.late.store(kept, () => true);
      queued.remove(kept);
    } else this.#context.metrics.messagesDroppedStorageFull += 1;
    durability!.published(pending);
  }
}
